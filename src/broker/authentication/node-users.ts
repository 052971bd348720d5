/**
 * Chooses the users that a thread authenticates against. After a restart the image is only the last
 * snapshot until a quorum commits the log again. That would revive deleted users and lock out the
 * operator who has to recover the quorum, so the users at the end of the local log stand in.
 */
import { randomBytes } from 'node:crypto';
import type { Offset } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import { type UserSet, UserTable } from '../../security/sasl/user-table.js';

/** Stands in until the image is current or has passed `endOffset`. */
export type StartupUsers = UserSet & { readonly endOffset: Offset };

type View = { image(): ClusterImage; isCurrent(): boolean };

export class NodeUsers {
  readonly #view: View;
  /** Nobody can log in until {@link start}. */
  #startup: StartupUsers = {
    users: new Map(),
    secret: randomBytes(32),
    source: 'stale',
    endOffset: Infinity,
  };
  #table = new UserTable(this.#startup);

  constructor(view: View) {
    this.#view = view;
  }

  start(startup: StartupUsers): void {
    this.#startup = startup;
    this.#table = new UserTable(startup);
  }

  table(): UserTable {
    const { users, clusterSecret, appliedOffset } = this.#view.image();
    const isCurrent = this.#view.isCurrent();
    const startup = this.#startup;
    const { set } = this.#table;
    // A new cluster stores its initial users shortly after its nodes have registered.
    const awaitsUsers = clusterSecret === null && startup.users.size > 0;
    const source = isCurrent ? 'current' : 'stale';
    if (awaitsUsers || (!isCurrent && appliedOffset <= startup.endOffset)) {
      if (set !== startup) this.#table = new UserTable(startup);
    } else if (set.users !== users || set.source !== source) {
      const secret = clusterSecret ?? startup.secret;
      const { initialPasswords } = startup;
      this.#table = new UserTable({ users, secret, source, initialPasswords });
    }
    return this.#table;
  }
}
