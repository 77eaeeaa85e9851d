/** Secrets that live in one member's memory and can be redeemed once, so that single use needs no quorum. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { hashOf, newOneTimeSecret } from './formats.js';

/** At this many unredeemed secrets, a new one replaces the oldest. */
export const MAX_UNREDEEMED = 1000;

/** Keeps only hashes. Lifetimes follow the monotonic clock, so that setting the time does not change them. */
export class OneTimeSecrets<Value> {
  private readonly entries = new Map<string, { value: Value; deadline: number }>();

  constructor(
    private readonly prefix: string,
    private readonly lifetimeMs: number,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** @param member this member's name */
  issue(member: string, value: Value): string {
    for (const [hash, { deadline }] of this.entries) {
      if (deadline > this.now() && this.entries.size < MAX_UNREDEEMED) break;
      this.entries.delete(hash);
    }
    const secret = newOneTimeSecret(this.prefix, member);
    this.entries.set(hashOf(secret), { value, deadline: this.now() + this.lifetimeMs });
    return secret;
  }

  /** @returns `undefined` if the secret is unknown, has expired or was redeemed before */
  redeem(secret: string): Value | undefined {
    const hash = hashOf(secret);
    const entry = this.entries.get(hash);
    this.entries.delete(hash);
    return entry !== undefined && entry.deadline > this.now() ? entry.value : undefined;
  }
}
