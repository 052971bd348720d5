/**
 * The sending side of a connection. The socket layer copies each command and gathers those of one
 * event loop iteration into one write, so all connections of a thread share an encoding buffer.
 */
import {
  PROTOCOL_HEADER,
  writeContentFrames,
  writeHeartbeatFrame,
  writeMethodFrame,
} from '../../../protocol/amqp/frames.js';
import type { Args, MethodName } from '../../../protocol/amqp/methods.js';
import { Writer } from '../../../protocol/amqp/writer.js';
import { SocketOutput } from '../../socket-output.js';
import { FRAME_BYTES_MAX } from './limits.js';

const shared = new Writer();

/** Empties it first: what a failed encoding left behind must not reach another client. */
function sharedWriter(): Writer {
  shared.length = 0;
  return shared;
}

export class FrameOutput extends SocketOutput {
  frameMax = FRAME_BYTES_MAX;

  method<N extends MethodName>(channel: number, name: N, args: Args<N>): void {
    writeMethodFrame(sharedWriter(), channel, name, args);
    this.#write(shared);
  }

  message<N extends MethodName>(
    channel: number,
    name: N,
    args: Args<N>,
    rawProperties: Uint8Array,
    body: Uint8Array,
  ): void {
    const bytes = rawProperties.length + body.length;
    const writer = bytes > FRAME_BYTES_MAX ? new Writer(bytes + FRAME_BYTES_MAX) : sharedWriter();
    writeMethodFrame(writer, channel, name, args);
    writeContentFrames(writer, channel, rawProperties, body, this.frameMax);
    this.#write(writer);
  }

  heartbeat(): void {
    writeHeartbeatFrame(sharedWriter());
    this.#write(shared);
  }

  protocolHeader(): void {
    sharedWriter().raw(PROTOCOL_HEADER);
    this.#write(shared);
  }

  #write({ bytes, length }: Writer): void {
    this.write(bytes, length);
  }
}
