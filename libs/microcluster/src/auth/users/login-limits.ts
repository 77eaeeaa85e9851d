/**
 * Limits the guesses of passwords on one member. It reads no clock: `now` is in milliseconds on a monotonic one.
 *
 * A limit by name lets an attacker exclude that user, so two rules restrict it. An address regains attempts more slowly
 * than a name, so that a few addresses cannot exhaust a name. And a client that has logged in before has an allowance
 * that other clients cannot use up.
 */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { networkOf } from '../../http/authorization/failed-attempts.js';

/** A token bucket for each key. */
class Allowance {
  /** When each key has its whole burst again. */
  private readonly fullAt = new Map<string, number>();
  private nextSweep = -Infinity;

  /** @param intervalMs the time in which a key regains one attempt */
  constructor(
    private readonly burst: number,
    private readonly intervalMs: number,
  ) {}

  /** The milliseconds until the key has an attempt, or 0. */
  waitMs(key: string, now: number): number {
    return Math.max(0, (this.fullAt.get(key) ?? now) - now - (this.burst - 1) * this.intervalMs);
  }

  /** Uses up one attempt. */
  use(key: string, now: number): void {
    this.fullAt.set(key, Math.max(this.fullAt.get(key) ?? now, now) + this.intervalMs);
    if (now < this.nextSweep) return;
    // Only a computed hash leaves an entry behind, so the rate of hashes bounds the size of the map.
    this.nextSweep = now + this.intervalMs;
    for (const [other, time] of this.fullAt) if (time <= now) this.fullAt.delete(other);
  }
}

/** A client that tries a password. */
export interface Guesser {
  readonly name: string;
  readonly source: string;
  /** Whether the client has proved that it has logged in with the user's current password before. */
  readonly isKnown: boolean;
}

export class LoginLimits {
  private readonly byAddress = new Allowance(10, 60_000);
  private readonly byName = new Allowance(20, 15_000);
  private readonly knownClients = new Allowance(10, 60_000);
  /** Bounds the records of sessions and revocations that one user can cause. */
  private readonly sessions = new Allowance(100, 30_000);

  /** @throws MicroclusterError `TOO_MANY_LOGINS`, which counts as no attempt */
  requireAttempt(guesser: Guesser, now: number): void {
    const waits = this.limitsOf(guesser).map(([allowance, key]) => allowance.waitMs(key, now));
    requireNoWait('failed logins', Math.max(...waits));
  }

  countFailure(guesser: Guesser, now: number): void {
    for (const [allowance, key] of this.limitsOf(guesser)) allowance.use(key, now);
  }

  /** @throws MicroclusterError `TOO_MANY_LOGINS` */
  countSession(userId: string, now: number): void {
    requireNoWait('new sessions of this user', this.sessions.waitMs(userId, now));
    this.sessions.use(userId, now);
  }

  private limitsOf({ name, source, isKnown }: Guesser): [Allowance, string][] {
    const user = name.toLowerCase();
    if (isKnown) return [[this.knownClients, user]];
    return [
      [this.byAddress, networkOf(source)],
      [this.byName, user],
    ];
  }
}

function requireNoWait(what: string, waitMs: number): void {
  if (waitMs === 0) return;
  throw new MicroclusterError('TOO_MANY_LOGINS', { what, seconds: Math.ceil(waitMs / 1_000) });
}
