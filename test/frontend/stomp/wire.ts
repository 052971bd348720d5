/** STOMP's frames as a client sees them, without the broker's codec. Headers stay escaped. */

export type Headers = Record<string, string | number>;
export type WireFrame = { command: string; headers: Record<string, string>; body: Buffer };

export function frame(command: string, headers: Headers = {}, body: string | Buffer = ''): Buffer {
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
  const head = `${command}\n${lines.join('')}\n`;
  return Buffer.concat([Buffer.from(head), Buffer.from(body), Buffer.of(0)]);
}

/** The first frame and the bytes after it, or null if it is incomplete. */
export function cutFrame(input: Buffer): [WireFrame, Buffer] | null {
  const start = input.indexOf('\n\n') + 2;
  if (start < 2) return null;
  const [command = '', ...lines] = input.toString('utf8', 0, start - 2).split('\n');
  const pairs = lines.map((line) => line.split(/:(.*)/s, 2) as [string, string]);
  const headers = Object.fromEntries(pairs.reverse());
  const length = headers['content-length'];
  const end = length === undefined ? input.indexOf(0, start) : start + Number(length);
  if (end < 0 || end >= input.length) return null;
  return [{ command, headers, body: input.subarray(start, end) }, input.subarray(end + 1)];
}
