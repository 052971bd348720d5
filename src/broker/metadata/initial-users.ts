/**
 * Stores the `initialUsers` of this node's configuration. The node sends the verifiers, since the
 * controller may still run with an older configuration. Main thread.
 */
import { LograftError } from '../../base/errors.js';
import { readSecretFile } from '../../config/secret-file.js';
import type { SecurityConfig } from '../../config/security-config.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { FEATURE_LEVEL_SECURITY } from '../../control/image/records.js';
import { REGISTRATION_TIMEOUT_MS } from '../../control/limits.js';
import type { InitialUser } from '../../control/security-operations.js';
import type { Logger } from '../../observability/logger.js';
import { createCredential, SCRAM_MECHANISMS } from '../../security/sasl/scram.js';
import { parseVerifier } from '../../security/sasl/scram-verifier.js';

type UserConfig = SecurityConfig['initialUsers'][number];

/** Keeps a request within the size of a metadata batch. */
const USERS_PER_REQUEST = 100;

export class InitialUsers {
  /** They double as secret keys on this node, and never leave its memory. */
  readonly passwords = new Map<string, string>();
  #missing: readonly InitialUser[] = [];
  /** From reading the files, which precedes the logger. */
  readonly #warnings: string[] = [];
  #isStoring = false;
  #storedAt = 0;

  /** @throws LograftError CONFIG_INVALID if a file is unreadable or malformed */
  static async load(configs: readonly UserConfig[]): Promise<InitialUsers> {
    const users = new InitialUsers();
    const warn = (message: string): void => void users.#warnings.push(message);
    const read = configs.map((config) => readUser(config, warn, users.passwords));
    users.#missing = await Promise.all(read);
    return users;
  }

  /** The users that this node has not seen stored. */
  get missing(): readonly InitialUser[] {
    return this.#missing;
  }

  /**
   * Call periodically. Returns whether the node's readiness must wait for the users. It does not
   * during a rolling upgrade, which would then never reach the feature level.
   */
  poll(control: ControlPlane, logger: Logger): boolean {
    if (this.#missing.length === 0 || control.registration !== 'registered') return false;
    for (const warning of this.#warnings.splice(0)) logger.warn({}, warning);
    const { featureLevel, initialUsers, appliedOffset } = control.image;
    if (featureLevel < FEATURE_LEVEL_SECURITY) return false;
    this.#missing = this.#missing.filter(({ name }) => !initialUsers.has(name));
    if (this.#missing.length === 0) return false;
    if (!this.#isStoring && appliedOffset >= this.#storedAt) this.#store(control, logger);
    return true;
  }

  #store(control: ControlPlane, logger: Logger): void {
    const users = this.#missing.slice(0, USERS_PER_REQUEST);
    const op = { kind: 'storeInitialUsers', users } as const;
    this.#isStoring = true;
    control.submit<'storeInitialUsers'>(op, REGISTRATION_TIMEOUT_MS, (result) => {
      this.#isStoring = false;
      if (result instanceof LograftError) return;
      this.#storedAt = result.offset;
      for (const { name, error, message } of result.value) {
        if (error === null) continue;
        logger.error({ user: name, reason: message }, 'initial user refused');
        this.#missing = this.#missing.filter((user) => user.name !== name);
      }
    });
  }
}

async function readUser(
  { name, passwordFile, credentials }: UserConfig,
  warn: (message: string) => void,
  passwords: Map<string, string>,
): Promise<InitialUser> {
  const what = `initial user ${name}`;
  const text = readSecretFile((passwordFile ?? credentials) as string, what, warn);
  if (passwordFile !== null) {
    passwords.set(name, text);
    const entries = SCRAM_MECHANISMS.map(async (mechanism) => [
      mechanism,
      await createCredential(mechanism, text),
    ]);
    return { name, credentials: Object.fromEntries(await Promise.all(entries)) };
  }
  const entries = text.split('\n').map((line, index) => {
    const verifier = parseVerifier(line);
    if (verifier !== null) return [verifier.mechanism, verifier.credential];
    const message = `${what}: line ${index + 1} of ${credentials} is not a SCRAM verifier`;
    throw new LograftError('CONFIG_INVALID', message, 'for a password, use passwordFile');
  });
  return { name, credentials: Object.fromEntries(entries) };
}
