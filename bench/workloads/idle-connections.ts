/** Opens TLS connections that never log in, and measures their lifetime and memory on a node. */
import { setTimeout as sleep } from 'node:timers/promises';
import { tlsDialer } from '#src/client/tls.js';
import { largestResidentBytes } from '../machine/proc.js';
import { checkBroker } from '../peers/kafka-calls.js';
import type { Broker, Cluster } from '../peers/system.js';
import type { Metric, RunOutcome } from './workload.js';

const CONCURRENT_HANDSHAKES = 50;
const SAMPLE_MS = 20;
const OPEN_MS_MAX = 30_000;

const LIFETIME: Metric = { name: 'longest time to close', unit: 's', better: 'lower' };
const EXTRA_RSS: Metric = { name: 'extra RSS at the peak', unit: 'MB', better: 'lower' };
const OPEN: Metric = { name: 'connections open at the peak', unit: '', better: 'lower' };
const LOGIN: Metric = { name: 'login of another client', unit: 'ms', better: 'lower' };

export const IDLE_CONNECTION_METRICS = [LIFETIME, EXTRA_RSS, OPEN, LOGIN];

export async function measureIdleConnections(
  cluster: Cluster,
  count: number,
  settleMs: number,
): Promise<RunOutcome> {
  const broker = cluster.bootstrap[0] as Broker;
  const pids = cluster.pids().slice(0, 1);
  await checkBroker(broker);
  await sleep(settleMs);
  const beforeBytes = largestResidentBytes(pids);
  let peakBytes = beforeBytes;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, largestResidentBytes(pids));
  }, SAMPLE_MS);
  try {
    const { lifetimes, openMax } = await openIdle(broker, count);
    const startMs = performance.now();
    await checkBroker(broker);
    const loginMs = performance.now() - startMs;
    const longestMs = Math.max(...(await Promise.all(lifetimes)));
    const values = {
      [LIFETIME.name]: longestMs / 1e3,
      [EXTRA_RSS.name]: (peakBytes - beforeBytes) / 1e6,
      [OPEN.name]: openMax,
      [LOGIN.name]: loginMs,
    };
    return { values, faults: longestMs < OPEN_MS_MAX ? [] : ['the node left connections open'] };
  } finally {
    clearInterval(sampler);
  }
}

/** Resolves once every handshake has ended. `openMax` counts only completed handshakes. */
async function openIdle({ host, port, security }: Broker, count: number) {
  const dial = tlsDialer(security?.tls ?? {});
  const lifetimes: Promise<number>[] = [];
  const open = new Set<object>();
  let openMax = 0;
  const openSome = async (): Promise<void> => {
    while (lifetimes.length < count) {
      const startMs = performance.now();
      const socket = dial({ host, port }).resume();
      socket.setTimeout(OPEN_MS_MAX, () => socket.destroy());
      const closed = new Promise((resolve) => socket.once('close', resolve));
      lifetimes.push(
        closed.then(() => {
          open.delete(socket);
          return performance.now() - startMs;
        }),
      );
      await new Promise((resolve, reject) => {
        socket.once('secureConnect', () => resolve(open.add(socket))).once('close', resolve);
        // A reset is the node's way to close; anything else, such as EMFILE, spoils the run.
        socket.on('error', (error: NodeJS.ErrnoException) => {
          if (error.code !== 'ECONNRESET' && error.code !== 'EPIPE') reject(error);
        });
      });
      openMax = Math.max(openMax, open.size);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_HANDSHAKES }, openSome));
  return { lifetimes, openMax };
}
