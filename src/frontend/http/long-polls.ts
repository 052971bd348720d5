/** A poll that outlived its connection would take messages that nobody receives. Main thread. */
import type { FastifyInstance, FastifyRequest } from 'fastify';

/** Returns a function that runs a poll, and aborts it when its socket or the application closes. */
export function longPolls(app: FastifyInstance) {
  const aborts = new Set<() => void>();
  app.addHook('preClose', async () => {
    for (const abort of aborts) abort();
  });
  return <T>({ socket }: FastifyRequest, run: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const controller = new AbortController();
    const abort = () => controller.abort();
    if (!socket.readable) abort();
    socket.once('end', abort).once('close', abort);
    aborts.add(abort);
    return run(controller.signal).finally(() => {
      socket.off('end', abort).off('close', abort);
      aborts.delete(abort);
    });
  };
}
