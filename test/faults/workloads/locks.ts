/** Increments of a few counters, each under its own lock. */
import { z } from 'zod';
import { checkLocks, type LocksCall, type LocksResult } from '../checkers/locks.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload } from './workload.js';

/** Fewer locks than clients, so that a holder usually has a waiter. */
const LOCKS = ['a', 'b', 'c', 'd'];
/** A holder spends most of its time between its two transactions, so most faults interrupt it there. */
const PAUSE_MS = { least: 100, most: 1_000 };

const resultSchema = z
  .array(
    z.object({
      lock: z.string(),
      holder: z.number(),
      token: z.number(),
      step: z.enum(['read', 'write']),
      value: z.number(),
    }),
  )
  .nullable();

export class LocksWorkload extends RecordedWorkload<LocksCall, LocksResult> {
  readonly name = 'locks';
  /** With one client, a member would hold no lock at the start of most faults. */
  override readonly clientFactor = 3;
  private nextHolder = 1;

  async act(session: Session, random: Random): Promise<void> {
    const holder = this.nextHolder;
    this.nextHolder += 1;
    const pauseMs = random.integer(PAUSE_MS.least, PAUSE_MS.most);
    await this.send(session, { kind: 'increment', lock: random.pick(LOCKS), holder }, { pauseMs });
  }

  async finish(session: Session): Promise<void> {
    const operation = await this.send(session, { kind: 'read' });
    if (operation.outcome !== 'ok') throw new Error(operation.reason);
  }

  check(): Verdict {
    return checkLocks(this.history);
  }

  private send(session: Session, call: LocksCall, details: object = {}) {
    return this.perform(session, call, { path: 'locks', body: { ...call, ...details } }, (it) =>
      resultSchema.parse(it),
    );
  }
}
