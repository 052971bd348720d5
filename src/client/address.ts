/** The network address of a broker. */

export type Address = { readonly host: string; readonly port: number };

export function formatAddress({ host, port }: Address): string {
  return `${host}:${port}`;
}
