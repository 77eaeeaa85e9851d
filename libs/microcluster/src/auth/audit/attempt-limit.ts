/** Limits how many failed and denied attempts of one actor get their own audit entry. */

/** The attempts that each actor can have recorded in one period. */
export const MAX_ATTEMPTS = 60;
/** Further actors share one allowance, which bounds the memory and the commits of a period. */
export const MAX_ACTORS = 100;

interface NamedActor {
  readonly name: string;
  readonly kind: string;
}

/** The attempts of one actor that were only counted. */
export interface OmittedAttempts {
  readonly actor: NamedActor;
  failed: number;
  denied: number;
}

const OTHERS: NamedActor = { name: 'other actors', kind: 'unknown' };

export class AttemptLimit {
  private readonly tallies = new Map<string, OmittedAttempts & { recorded: number }>();

  isReachedBy(actor: NamedActor): boolean {
    return (this.tallies.get(keyOf(this.chargedFor(actor)))?.recorded ?? 0) >= MAX_ATTEMPTS;
  }

  /** Counts an attempt. */
  count(actor: NamedActor, as: 'recorded' | 'failed' | 'denied'): void {
    const { name, kind } = this.chargedFor(actor);
    const key = keyOf({ name, kind });
    const tally = this.tallies.get(key) ?? {
      actor: { name, kind },
      recorded: 0,
      failed: 0,
      denied: 0,
    };
    tally[as] += 1;
    this.tallies.set(key, tally);
  }

  /** Starts a new period, and returns what the previous one has omitted. */
  reset(): OmittedAttempts[] {
    const omitted = [...this.tallies.values()].filter(({ failed, denied }) => failed + denied > 0);
    this.tallies.clear();
    return omitted;
  }

  private chargedFor(actor: NamedActor): NamedActor {
    return this.tallies.size < MAX_ACTORS || this.tallies.has(keyOf(actor)) ? actor : OTHERS;
  }
}

function keyOf({ name, kind }: NamedActor): string {
  return `${kind}:${name}`;
}
