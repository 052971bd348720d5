/**
 * The principal of a client certificate. Like Kafka, it uses the subject as Java prints it in RFC
 * 2253 form, so existing ACLs keep matching. Node's own text form lacks the OIDs and encodings that
 * this needs, so the subject is read from the DER bytes, which OpenSSL has already parsed. Pure.
 */

type Element = { readonly tag: number; readonly content: Buffer; readonly encoded: Buffer };
type Attribute = { readonly oid: string; readonly value: Element };

const COMMON_NAME = '2.5.4.3';
/** RFC 2253, 2.3. Other attributes, including emailAddress, appear as `OID=#hex`. */
const KEYWORDS: Readonly<Record<string, string>> = {
  [COMMON_NAME]: 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};
const VERSION_TAG = 0xa0;
const UTF8_TAG = 0x0c;
const BMP_TAG = 0x1e;
/** PrintableString, T61String and IA5String. */
const LATIN1_TAGS = [0x13, 0x14, 0x16];

/** Returns null if the certificate has no such name. Of several CNs, the most specific counts. */
export function principalOf(der: Buffer, source: 'subject' | 'cn'): string | null {
  const rdns = subjectOf(der).reverse();
  const commonName = rdns.flat().find(({ oid }) => oid === COMMON_NAME);
  const name =
    source === 'cn'
      ? commonName && textOf(commonName.value)
      : rdns.map((rdn) => rdn.map(format).join('+')).join(',');
  return name ? `User:${name}` : null;
}

/** Empty if the certificate is not strict DER. */
function subjectOf(der: Buffer): Attribute[][] {
  try {
    const fields = childrenOf(childrenOf(elementAt(der, 0))[0] as Element);
    // It follows the optional version, serial number, algorithm, issuer and validity (RFC 5280).
    const subject = fields[fields[0]?.tag === VERSION_TAG ? 5 : 4] as Element;
    return childrenOf(subject).map((rdn) =>
      childrenOf(rdn).map((attribute) => {
        const [type, value] = childrenOf(attribute) as [Element, Element];
        return { oid: oidOf(type.content), value };
      }),
    );
  } catch {
    return [];
  }
}

function childrenOf({ content }: Element): Element[] {
  const children: Element[] = [];
  for (let at = 0; at < content.length; ) {
    const child = elementAt(content, at);
    children.push(child);
    at += child.encoded.length;
  }
  return children;
}

/** Throws for an indefinite length. */
function elementAt(bytes: Buffer, at: number): Element {
  const first = bytes.readUInt8(at + 1);
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = at + 2 + lengthBytes;
  const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes));
  return {
    tag: bytes.readUInt8(at),
    content: bytes.subarray(start, end),
    encoded: bytes.subarray(at, end),
  };
}

function oidOf(content: Buffer): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of content) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    // The first number holds two arcs (X.690, 8.19.4).
    if (arcs.length > 0) arcs.push(arc);
    else if (arc < 80n) arcs.push(arc / 40n, arc % 40n);
    else arcs.push(2n, arc - 80n);
    arc = 0n;
  }
  return arcs.join('.');
}

function format({ oid, value }: Attribute): string {
  const keyword = KEYWORDS[oid];
  const text = keyword === undefined ? null : textOf(value);
  if (text === null) return `${keyword ?? oid}=#${value.encoded.toString('hex')}`;
  const escaped = text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/[ \r]+/g, (blanks: string, at: number, whole: string) => {
      const isInside = at > 0 && at + blanks.length < whole.length;
      return isInside ? blanks : blanks.replace(/./gs, '\\$&');
    });
  return `${keyword}=${escaped}`;
}

function textOf({ tag, content }: Element): string | null {
  if (tag === UTF8_TAG) return content.toString('utf8');
  if (LATIN1_TAGS.includes(tag)) return content.toString('latin1');
  const isBmp = tag === BMP_TAG && content.length % 2 === 0;
  return isBmp ? Buffer.from(content).swap16().toString('utf16le') : null;
}
