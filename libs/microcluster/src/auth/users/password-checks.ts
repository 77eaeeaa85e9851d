/** Checks the password that a client presents, within the limits on guesses and on concurrent work. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { SerialQueue } from '../../async/serial-queue.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { userNamed, type UserRecord } from '../../database/tables/users-table.js';
import { inField } from '../../errors/field-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import { networkOf } from '../../http/authorization/failed-attempts.js';
import type { Guesser, LoginLimits } from './login-limits.js';
import type { PasswordHasher } from './password-hasher.js';

/** Further checks are rejected. The known clients of each user have this limit to themselves. */
const MAX_PENDING = 16;
/** In milliseconds. It covers an election. */
const DATABASE_TIMEOUT_MS = 5_000;

export interface PasswordChecksDeps {
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly hasher: Pick<PasswordHasher, 'verify'>;
  readonly limits: Pick<LoginLimits, 'requireAttempt' | 'countFailure'>;
}

/** `user` is set if the name exists, which the client must not learn unless the password is right. */
export type PasswordVerdict =
  | { readonly isRight: true; readonly user: UserRecord }
  | { readonly isRight: false; readonly user: UserRecord | undefined };

export class PasswordChecks {
  private readonly pending: Guesser[] = [];
  private readonly guesses = new SerialQueue();

  constructor(private readonly deps: PasswordChecksDeps) {}

  /** @throws MicroclusterError `TOO_MANY_LOGINS`, or `UNAVAILABLE` without a quorum or during a flood */
  async check(guesser: Guesser, password: string, signal?: AbortSignal): Promise<PasswordVerdict> {
    this.deps.limits.requireAttempt(guesser, performance.now());
    this.requireRoom(guesser);
    this.pending.push(guesser);
    try {
      const user = await this.find(guesser.name, signal);
      return await this.guesses.run(() => this.verify(guesser, password, user, signal), signal);
    } finally {
      this.pending.splice(this.pending.indexOf(guesser), 1);
    }
  }

  /**
   * Checks the password of a user who is logged in, before a dangerous change.
   *
   * @throws MicroclusterError `FORBIDDEN` in the form's `field`; the errors of {@link check}
   */
  async confirm(
    { name, owner }: { readonly name: string; readonly owner?: Actor['owner'] },
    { field, password }: { readonly field: string; readonly password: string },
    { source, signal }: { readonly source: string; readonly signal: AbortSignal },
  ): Promise<UserRecord> {
    const { isRight, user } = await this.check({ name, source, isKnown: true }, password, signal);
    if (isRight && user.id === owner?.id) return user;
    const reason = 'The current password is wrong';
    throw inField(field, new MicroclusterError('FORBIDDEN', { reason }));
  }

  /** Runs for one guess at a time, so that concurrent guesses cannot exceed a limit, and only wrong ones count. */
  private async verify(
    guesser: Guesser,
    password: string,
    user: UserRecord | undefined,
    signal: AbortSignal | undefined,
  ): Promise<PasswordVerdict> {
    const { limits, hasher } = this.deps;
    limits.requireAttempt(guesser, performance.now());
    const isRight = await hasher.verify(password, user?.password_hash, signal);
    if (isRight && user !== undefined) return { isRight, user };
    limits.countFailure(guesser, performance.now());
    return { isRight: false, user };
  }

  /** A client whose own address has most of the waiting logins gets 429, and any other client 503. */
  private requireRoom(guesser: Guesser): void {
    const waiting = this.pending.filter((other) => queueOf(other) === queueOf(guesser));
    if (waiting.length < MAX_PENDING) return;
    const network = networkOf(guesser.source);
    if (waiting.filter(({ source }) => networkOf(source) === network).length > MAX_PENDING / 2)
      throw new MicroclusterError('TOO_MANY_LOGINS', { what: 'simultaneous logins', seconds: 5 });
    const reason = 'This member is checking too many passwords; retry in a few seconds';
    throw new MicroclusterError('UNAVAILABLE', { reason });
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

function queueOf({ name, isKnown }: Guesser): string | undefined {
  return isKnown ? name.toLowerCase() : undefined;
}
