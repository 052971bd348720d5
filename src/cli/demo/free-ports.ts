/** Finds a base port for which all ports of a small cluster are free. */
import { randomInt } from 'node:crypto';
import { LograftError } from '../../base/errors.js';
import { plainNode } from '../../config/node.js';
import { checkPorts } from '../cluster/ports.js';

/** Below the ephemeral port range. */
const LOWEST = 15_000;
const HIGHEST = 30_000;
const TRIES = 20;

export async function freeBasePort(nodes: number, host: string): Promise<number> {
  for (let i = 0; i < TRIES; i++) {
    const base = randomInt(LOWEST, HIGHEST);
    const wanted = Array.from({ length: nodes }, (_, k) => plainNode(k + 1, host, base + k));
    try {
      await checkPorts(wanted);
      return base;
    } catch (error) {
      const isTaken = error instanceof LograftError && error.code === 'ADDRESS_IN_USE';
      if (!isTaken) throw error;
    }
  }
  throw new LograftError('ADDRESS_IN_USE', `found no free ports after ${TRIES} tries`);
}
