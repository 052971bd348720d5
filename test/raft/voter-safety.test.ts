/**
 * Scenarios for membership-change bugs that random simulation rarely reaches. Each is named after
 * the mutant that it kills.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Scenario } from './scenario.js';

type Case = {
  readonly commands: string;
  /** Output that appears only with the bug. */
  readonly symptom: RegExp;
};

const CAUGHT_UP = 'stand 1\nstabilize\npropose 1 a(1)\nstabilize\njoin 4\njoin 5';

/** Long enough for one node to take every step that is due. */
function turns(id: number): string {
  return new Array<string>(8).fill(`tick ${id} 2\nstabilize`).join('\n');
}

const CASES: Readonly<Record<string, Case>> = {
  // Ongaro's correction of 2015: a leader that has committed nothing of its own term may change
  // the voters beside an open change of an older one.
  'voters-before-own-epoch': {
    commands: `cluster 3\n${CAUGHT_UP}\nwish 7 1 2 3 4\nstabilize\ntick 1 2\nstabilize\ntick 1 2
      stabilize\ntick 1 2\nstabilize\ncut 1\ntick 3 12\ntick 4 12
      drop\nstand 2\ndeliver pre-vote
      deliver pre-voted\ndeliver vote\ndeliver voted\ncut 4\ndrop 2>4\nwish 8 2 3 4\nstabilize
      tick 2 2\nstabilize
      tick 2 2\nstabilize\nstatus 2`,
    symptom: /^2 serving .*voters=2,3,4\b/m,
  },
  'two-voter-changes': {
    commands: `cluster 3\n${CAUGHT_UP}\nwish 7 1 2 3 4 5\nstabilize\ntick 1 2\nstabilize
      hold 1 2 3 4 5\ntick 1\ntick 1\ntick 1\nstatus 1`,
    symptom: /commit=1\+1 .*voters=\S+ voters=/,
  },
  'learner-counts': {
    commands: `cluster 3\n${CAUGHT_UP}\nwish 7 1 2 3 4\nstabilize\ncut 2\ncut 3
      propose 1 b(1)\nstabilize\nstatus 1`,
    symptom: /commit=2\+1 /,
  },
  'old-voters-recover': {
    commands: `cluster 3 appendBytesMax=1\n${CAUGHT_UP}\nwish 7 4\n${turns(1)}\n${turns(4)}
      propose 4 b(1)\nstabilize\nwish 8 2\n${turns(4)}\n${turns(2)}\njoin 4\nwish 9 2 4
      deliver 2>4 x1\ndeliver 4>2\ndeliver 2>4 x1\ndeliver 4>2\ndeliver 2>4 x1
      cut 4\ntick 4 40`,
    symptom: /^4 POSSIBLE DATA LOSS/m,
  },
};

function transcriptOf({ commands }: Case): string {
  const scenario = new Scenario();
  return commands
    .split('\n')
    .flatMap((line) => scenario.run(line))
    .join('\n');
}

for (const [name, each] of Object.entries(CASES)) {
  test(`does not have the bug: ${name}`, () => {
    assert.not.match(transcriptOf(each), each.symptom);
  });
}

test.run();
