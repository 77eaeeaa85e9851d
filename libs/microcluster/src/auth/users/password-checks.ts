/** Checks the password that a client presents, within the limits on guesses and on concurrent work. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { userNamed, type UserRecord } from '../../database/tables/users-table.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Guesser, LoginLimits } from './login-limits.js';
import type { PasswordHasher } from './password-hasher.js';

/** Further checks are rejected, except those of known clients, which their own allowance bounds. */
const MAX_PENDING = 16;
/** In milliseconds. It covers an election. */
const DATABASE_TIMEOUT_MS = 5_000;

export interface PasswordChecksDeps {
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly hasher: Pick<PasswordHasher, 'verify'>;
  readonly limits: Pick<LoginLimits, 'reserve'>;
}

/** `user` is set if the name exists, which the client must not learn unless the password is right. */
export type PasswordVerdict =
  | { readonly isRight: true; readonly user: UserRecord }
  | { readonly isRight: false; readonly user: UserRecord | undefined };

export class PasswordChecks {
  private pending = 0;

  constructor(private readonly deps: PasswordChecksDeps) {}

  /** @throws MicroclusterError `TOO_MANY_LOGINS`, or `UNAVAILABLE` without a quorum or during a flood */
  async check(guesser: Guesser, password: string, signal?: AbortSignal): Promise<PasswordVerdict> {
    const release = this.deps.limits.reserve(guesser, performance.now());
    let verdict: PasswordVerdict | undefined;
    this.pending += 1;
    try {
      if (this.pending > MAX_PENDING && !guesser.isKnown) {
        const reason = 'This member is checking too many passwords; retry in a few seconds';
        throw new MicroclusterError('UNAVAILABLE', { reason });
      }
      const user = await this.find(guesser.name, signal);
      const isRight = await this.deps.hasher.verify(password, user?.password_hash, signal);
      verdict = isRight && user !== undefined ? { isRight, user } : { isRight: false, user };
      return verdict;
    } finally {
      this.pending -= 1;
      if (verdict?.isRight !== false) release(performance.now());
    }
  }

  /** Reads all users, so that the query takes equally long for every name. */
  private async find(name: string, signal?: AbortSignal): Promise<UserRecord | undefined> {
    const deadline = anySignal(signal, timeLimit(DATABASE_TIMEOUT_MS));
    try {
      const all = await this.deps.coreTables.read(({ users }) => users.all(), { signal: deadline });
      return userNamed(all, name);
    } catch {
      // Leave out the cause, because it can name members and the client is not authenticated.
      throw new MicroclusterError('UNAVAILABLE', {
        reason:
          'The database is unavailable, so this member cannot check passwords; retry later, or log in with `microctl console`',
      });
    }
  }
}
