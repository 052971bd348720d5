/** Detaches a peer connection in the middle of a handshake, which the other side may break. */
import type { ConnectionId, Sockets } from '../../native/sockets.js';

/** Returns null, and closes the connection, if it has ended or still has output queued. */
export function tryDetach(
  sockets: Sockets,
  connId: ConnectionId,
): ReturnType<Sockets['detach']> | null {
  try {
    return sockets.detach(connId);
  } catch (error) {
    // EBUSY: the other side did not wait for the end of the handshake.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOTCONN' && code !== 'EBUSY') throw error;
    sockets.close(connId);
    return null;
  }
}
