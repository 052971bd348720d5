/** `lograft user`: users, their SCRAM credentials and their secret keys. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { KafkaClient } from '../../client/client.js';
import {
  deleteUser,
  listUsers,
  setPassword,
  setSecretKey,
  type UserInfo,
} from '../../client/user-admin.js';
import { STDIN_PATH } from '../../config/secret-file.js';
import {
  infosForNewPassword,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from '../../security/sasl/scram.js';
import { newSecretKey } from '../../security/sasl/secret-key.js';
import type { LocateOptions } from '../cluster/locate.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { commandSecurity } from '../security/command-security.js';
import { promptSecret, readSecret } from '../security/secret-input.js';
import { withClient } from '../with-client.js';

type UserOptions = LocateOptions & {
  /** False with --no-password. */
  readonly password?: boolean;
  readonly passwordFile?: string;
  readonly secretKeyFile?: string;
  readonly generateSecretKey?: boolean;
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
  const { password: hasPassword = true, passwordFile, secretKeyFile, generateSecretKey } = options;
  if (passwordFile === STDIN_PATH && secretKeyFile === STDIN_PATH) {
    throw usage('standard input can carry either the password or the secret key');
  }
  const created = {
    user: name,
    credentials: hasPassword ? mechanisms.map((mechanism) => ({ mechanism, iterations })) : [],
    hasSecretKey: !hasPassword || generateSecretKey === true || secretKeyFile !== undefined,
  };
  return withClient(options, async (client) => {
    if ((await listUsers(client)).some(({ user }) => user === name)) {
      const hint = 'change it with `lograft user alter` or `lograft user set-key`';
      throw new LograftError('INVALID_REQUEST', `user ${printable(name)} already exists`, hint);
    }
    const password = hasPassword ? await newSecret(output, 'password', name, passwordFile) : null;
    const key = created.hasSecretKey ? await secretKeyOf(output, name, options) : null;
    // The key goes first, because the broker may refuse it.
    if (key !== null) await setSecretKey(client, name, key);
    if (password !== null) await setPassword(client, created, password);
    const kinds = [...(hasPassword ? mechanisms : []), ...(key === null ? [] : ['secret key'])];
    const text = `created ${printable(name)}: ${kinds.join(', ')}`;
    return report(output, created, text, generateSecretKey ? key : null);
  });
}

export async function listCommand(output: Output, options: LocateOptions): Promise<number> {
  const users = await withClient(options, listUsers);
  const rows = users.map(({ user, credentials, hasSecretKey }) => [
    user,
    credentials.map(({ mechanism }) => mechanism).join() || 'none',
    hasSecretKey ? 'yes' : 'no',
  ]);
  output.result(users, table(['USER', 'MECHANISMS', 'SECRET KEY'], rows));
  return EXIT.done;
}

export async function alterCommand(
  output: Output,
  name: string,
  options: UserOptions,
): Promise<number> {
  const iterations = iterationsOf(options);
  return withClient(options, async (client) => {
    const found = await mustFind(client, name);
    const altered = { ...found, credentials: infosForNewPassword(found.credentials, iterations) };
    const password = await newSecret(output, 'password', name, options.passwordFile);
    await setPassword(client, altered, password);
    output.result(altered, `changed the password of ${printable(name)}`);
    if (isLoggedInAs(name)) output.note('update it in your client config or password file');
    return EXIT.done;
  });
}

export function setKeyCommand(output: Output, name: string, options: UserOptions): Promise<number> {
  return withClient(options, async (client) => {
    const altered = { ...(await mustFind(client, name)), hasSecretKey: true };
    const key = await secretKeyOf(output, name, options);
    await setSecretKey(client, name, key);
    const text = `set the secret key of ${printable(name)}`;
    return report(output, altered, text, options.generateSecretKey ? key : null);
  });
}

export function deleteKeyCommand(
  output: Output,
  name: string,
  options: LocateOptions,
): Promise<number> {
  return withClient(options, async (client) => {
    const altered = { ...(await mustFind(client, name)), hasSecretKey: false };
    await setSecretKey(client, name, null);
    output.result(altered, `deleted the secret key of ${printable(name)}`);
    if (altered.credentials.length === 0)
      output.note('the user had no password, and is deleted too');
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

async function secretKeyOf(output: Output, name: string, options: UserOptions): Promise<string> {
  if (options.generateSecretKey) return newSecretKey();
  return newSecret(output, 'secret key', name, options.secretKeyFile);
}

async function newSecret(
  output: Output,
  what: 'password' | 'secret key',
  name: string,
  file: string | undefined,
): Promise<string> {
  const option = what === 'password' ? '--password-file' : '--secret-key-file';
  if (file !== undefined) return readSecret(file, option, (text) => output.warn(text));
  const generate = what === 'password' ? '' : '--generate-secret-key, ';
  const hint = `pass ${generate}${option} FILE, or ${option} - for standard input`;
  const secret = await promptSecret(`new ${what} of ${name}`, hint);
  if (secret === (await promptSecret(`same ${what}`, hint))) return secret;
  throw usage(`the ${what}s do not match`);
}

/** A generated key is the only standard output, so that a script can capture it. */
function report(output: Output, user: UserInfo, text: string, secretKey: string | null): number {
  if (secretKey === null) {
    output.result(user, text);
  } else {
    output.note(`${text}\nthe access key is the user's name; this secret key is shown only once:`);
    output.result({ ...user, secretKey }, secretKey);
  }
  return EXIT.done;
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
