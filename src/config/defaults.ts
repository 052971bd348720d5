/** The default cluster layout. Importing it does not load the YAML parser or the schema. */
import { fileURLToPath } from 'node:url';

export const DEFAULT_HOST = '127.0.0.1';
export const DEFAULT_DATA_DIR = 'data';
export const DEFAULT_BASE_PORT = 9092;
/** Added to a node's default Kafka port. */
export const PEER_PORT_SHIFT = 101;
export const HTTP_PORT_SHIFT = 201;
/** Likewise for further listeners, in their order, when all ports derive from --base-port. */
export const LISTENER_PORT_SHIFTS = [20, 40, 60, 80, 120, 140, 160, 180] as const;

/** The cluster.yml that ships with the package. */
export function packagedConfigFile(): string {
  return fileURLToPath(new URL('../../cluster.yml', import.meta.url));
}
