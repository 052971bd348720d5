/** Where the body of a half message or an atomic send is in its coordinator's log. */
import type { Offset } from '../../base/units.js';

/** The offset of the `prepare` or `send` record. It identifies a message wherever its body is. */
export type Serial = Offset;

export type StoredBody = {
  readonly serial: Serial;
  readonly topic: string;
  readonly bodyBytes: number;
  bodyOffset: Offset;
};
