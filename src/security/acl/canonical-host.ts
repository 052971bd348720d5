/** One spelling per IP address, so that an ACL's host matches however it was written. Pure. */

const IPV6 = /^\[?([\da-f]*:[\da-f:.]+)(?:%[^\]]+)?\]?$/i;
const IPV4_MAPPED = /^\[::ffff:([\da-f]+):([\da-f]+)\]$/;

/** Drops an IPv6 zone, and converts an IPv4-mapped address to IPv4. Other text is unchanged. */
export function canonicalHost(host: string): string {
  const address = IPV6.exec(host)?.[1];
  const url = `http://[${address}]`;
  if (address === undefined || !URL.canParse(url)) return host;
  const { hostname } = new URL(url);
  const mapped = IPV4_MAPPED.exec(hostname);
  if (mapped === null) return hostname;
  const groups = mapped.slice(1).map((group) => Number.parseInt(group, 16));
  return groups.flatMap((group) => [group >> 8, group & 0xff]).join('.');
}
