/** Reads, writes and swaps of a few registers, at the default level. Half of them run in a transaction. */
import { z } from 'zod';
import { checkRegisters, type RegisterResult, type RegisterCall } from '../checkers/register.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload } from './workload.js';

const KEYS_AT_A_TIME = 3;
/** Switch to a new key after this many operations, to bound the linearizability search. */
const OPERATIONS_PER_KEY = 150;
/** Swaps guess among the latest values, so that about half of them succeed. */
const LATEST_VALUES = 2;
/** The share of operations that name the level `linearizable`, which confirms a transaction before it begins. */
const EXPLICIT_SHARE = 0.1;

const resultSchema = z.union([z.number(), z.boolean(), z.null()]);

export class RegisterWorkload extends RecordedWorkload<RegisterCall, RegisterResult> {
  readonly name = 'register';
  override readonly clientFactor = 3;
  private operations = 0;
  private nextValue = 1;

  /** A writer blocks on a leader that is cut off, so only these clients keep reading there. */
  onlyReads(client: number): boolean {
    return client % this.clientFactor === 0;
  }

  async act(session: Session, random: Random): Promise<void> {
    const generation = Math.floor(this.operations / (OPERATIONS_PER_KEY * KEYS_AT_A_TIME));
    this.operations += 1;
    const key = `${generation}-${random.integer(1, KEYS_AT_A_TIME)}`;
    if (this.onlyReads(session.client)) await this.send(session, { kind: 'read', key });
    else
      await this.send(
        session,
        this.choose(key, random),
        random.fraction() < 0.5,
        random.fraction() < EXPLICIT_SHARE,
      );
  }

  async finish(session: Session): Promise<void> {
    const keys = new Set(this.history.map(({ call }) => call.key));
    for (const key of [...keys].slice(-KEYS_AT_A_TIME)) {
      const operation = await this.send(session, { kind: 'read', key });
      if (operation.outcome !== 'ok') throw new Error(operation.reason);
    }
  }

  check(): Verdict {
    return checkRegisters(this.history);
  }

  private choose(key: string, random: Random): RegisterCall {
    const kind = random.pick(['read', 'read', 'write', 'swap'] as const);
    if (kind === 'read') return { kind, key };
    const value = this.nextValue;
    this.nextValue += 1;
    if (kind === 'write') return { kind, key, value };
    return { kind, key, value, expected: this.guess(key, random) };
  }

  private guess(key: string, random: Random): number {
    const written = this.history
      .slice(-60)
      .flatMap(({ call }) => (call.key === key && call.kind !== 'read' ? [call.value] : []));
    return written.length === 0 ? 0 : random.pick(written.slice(-LATEST_VALUES));
  }

  private send(session: Session, call: RegisterCall, inTransaction = false, isExplicit = false) {
    const consistency = isExplicit ? 'linearizable' : undefined;
    const body = { ...call, inTransaction, consistency };
    return this.perform(session, call, { path: 'register', body }, (it) => resultSchema.parse(it));
  }
}
