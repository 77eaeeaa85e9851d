/** Additions to a set, and occasional reads of the whole set at the default level or `leader`. */
import { z } from 'zod';
import { checkSet, type SetResult, type SetCall } from '../checkers/set.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload } from './workload.js';

const resultSchema = z.union([z.array(z.number()), z.null()]);

export class SetWorkload extends RecordedWorkload<SetCall, SetResult> {
  readonly name = 'set';
  private nextElement = 1;

  async act(session: Session, random: Random): Promise<void> {
    if (random.fraction() < 0.1) {
      await this.send(session, { kind: 'read', mayBeStale: random.fraction() < 0.5 });
      return;
    }
    const element = this.nextElement;
    this.nextElement += 1;
    await this.send(session, { kind: 'add', element });
  }

  async finish(session: Session): Promise<void> {
    const operation = await this.send(session, { kind: 'read', mayBeStale: false });
    if (operation.outcome !== 'ok') throw new Error(operation.reason);
  }

  check(): Verdict {
    return checkSet(this.history);
  }

  protected override alwaysCommits({ kind }: SetCall): boolean {
    return kind === 'add';
  }

  private send(session: Session, call: SetCall) {
    const mayBeStale = call.kind === 'read' && call.mayBeStale;
    const body = { ...call, consistency: mayBeStale ? 'leader' : undefined };
    return this.perform(session, call, { path: 'set', body }, (it) => resultSchema.parse(it));
  }
}
