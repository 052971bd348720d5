/**
 * Keeps a port of a node that is down from being handed to another socket, while connections to it
 * are still refused. Node has no way to bind without listening, so a socket connects to itself.
 */
import { connect } from 'node:net';

/** Returns the function that frees the port. A system that cannot hold it leaves it free. */
export function holdPort(host: string, port: number): () => void {
  const socket = connect({ host, port, localAddress: host, localPort: port });
  socket.on('error', () => undefined).unref();
  return () => socket.destroy();
}
