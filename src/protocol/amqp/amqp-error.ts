/** The reply codes of AMQP 0-9-1. A soft error closes a channel, and a hard one the connection. */

export const REPLY_CODES = {
  CONTENT_TOO_LARGE: 311,
  NO_ROUTE: 312,
  NO_CONSUMERS: 313,
  CONNECTION_FORCED: 320,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  UNEXPECTED_FRAME: 505,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
  INTERNAL_ERROR: 541,
} as const;

export type ReplyName = keyof typeof REPLY_CODES;

export class AmqpError extends Error {
  readonly reply: ReplyName;
  readonly code: number;
  readonly isHard: boolean;

  constructor(reply: ReplyName, detail: string) {
    super(`${reply} - ${detail}`);
    this.reply = reply;
    this.code = REPLY_CODES[reply];
    this.isHard = this.code > 500 || reply === 'CONNECTION_FORCED';
  }
}
