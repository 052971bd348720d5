/** `lograft user create|list|alter|delete`: users and their SCRAM credentials. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { KafkaClient } from '../../client/client.js';
import { deleteUser, listUsers, setPassword, type UserInfo } from '../../client/user-admin.js';
import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from '../../security/sasl/scram.js';
import type { LocateOptions } from '../cluster/locate.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { commandSecurity } from '../security/command-security.js';
import { promptSecret, readSecret } from '../security/secret-input.js';
import { withClient } from '../with-client.js';

type UserOptions = LocateOptions & {
  readonly passwordFile?: string;
  readonly mechanism?: string;
  readonly iterations?: number;
};

export async function createCommand(
  output: Output,
  name: string,
  options: UserOptions,
): Promise<number> {
  if (name.startsWith('User:')) throw usage(`${name}: expected a name without "User:"`);
  const iterations = iterationsOf(options) ?? SCRAM_ITERATIONS_MIN;
  const only = options.mechanism?.toUpperCase();
  const mechanisms = SCRAM_MECHANISMS.filter((mechanism) => mechanism === (only ?? mechanism));
  if (mechanisms.length === 0) {
    throw usage(`--mechanism ${options.mechanism}: expected ${SCRAM_MECHANISMS.join(' or ')}`);
  }
  const created = {
    user: name,
    credentials: mechanisms.map((mechanism) => ({ mechanism, iterations })),
  };
  await withClient(options, async (client) => {
    if ((await listUsers(client)).some(({ user }) => user === name)) {
      const hint = 'change its password with `lograft user alter`';
      throw new LograftError('INVALID_REQUEST', `user ${printable(name)} already exists`, hint);
    }
    await setPassword(client, created, await newPassword(output, name, options));
  });
  output.result(created, `created ${printable(name)}: ${mechanisms.join(', ')}`);
  return EXIT.done;
}

export async function listCommand(output: Output, options: LocateOptions): Promise<number> {
  const users = await withClient(options, listUsers);
  const rows = users.map(({ user, credentials }) => [
    user,
    credentials.map(({ mechanism }) => mechanism).join(),
  ]);
  output.result(users, table(['USER', 'MECHANISMS'], rows));
  return EXIT.done;
}

/** Replaces every credential of the user, so that the old password works with no mechanism. */
export async function alterCommand(
  output: Output,
  name: string,
  options: UserOptions,
): Promise<number> {
  const iterations = iterationsOf(options);
  return withClient(options, async (client) => {
    const credentials = (await mustFind(client, name)).credentials.map((old) => ({
      mechanism: old.mechanism,
      iterations: iterations ?? old.iterations,
    }));
    const altered = { user: name, credentials };
    await setPassword(client, altered, await newPassword(output, name, options));
    output.result(altered, `changed the password of ${printable(name)}`);
    if (isLoggedInAs(name)) output.note('update it in your client config or password file');
    return EXIT.done;
  });
}

export async function deleteCommand(
  output: Output,
  name: string,
  options: LocateOptions,
): Promise<number> {
  if (isLoggedInAs(name)) {
    throw usage(
      `deleting ${printable(name)} would lock you out`,
      'log in as another administrator',
    );
  }
  return withClient(options, async (client) => {
    const found = await mustFind(client, name);
    await deleteUser(client, found);
    output.result(found, `deleted ${printable(name)}`);
    output.note('its ACLs and quotas remain, and would apply to a new user of the same name');
    return EXIT.done;
  });
}

/** Checked before hashing, which a huge count would stall. */
function iterationsOf({ iterations }: UserOptions): number | undefined {
  if (iterations === undefined) return undefined;
  if (iterations >= SCRAM_ITERATIONS_MIN && iterations <= SCRAM_ITERATIONS_MAX) return iterations;
  throw usage(
    `--iterations ${iterations}: expected ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`,
  );
}

async function newPassword(
  output: Output,
  name: string,
  { passwordFile }: UserOptions,
): Promise<string> {
  if (passwordFile !== undefined) {
    return readSecret(passwordFile, '--password-file', (text) => output.warn(text));
  }
  const hint = 'pass --password-file FILE, or --password-file - for standard input';
  const password = await promptSecret(`new password of ${name}`, hint);
  if (password === (await promptSecret('same password', hint))) return password;
  throw usage('the passwords do not match');
}

async function mustFind(client: KafkaClient, name: string): Promise<UserInfo> {
  const found = (await listUsers(client)).find(({ user }) => user === name);
  if (found !== undefined) return found;
  throw new LograftError('NOT_FOUND', `there is no user ${printable(name)}`);
}

function isLoggedInAs(name: string): boolean {
  const { sasl } = commandSecurity();
  return sasl !== undefined && 'username' in sasl && sasl.username === name;
}
