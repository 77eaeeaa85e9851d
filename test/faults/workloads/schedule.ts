/** The members start the scheduled jobs on their own. The clients only read the jobs' histories. */
import { z } from 'zod';
import { checkSchedule, type ScheduleCall, type ScheduleResult } from '../checkers/schedule.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload, type Clock, type ReadExecutions } from './workload.js';

/** These match `cluster/services.mjs`. */
const JOBS = ['overlapping', 'exclusive'];

const resultSchema = z.array(z.number());

export class ScheduleWorkload extends RecordedWorkload<ScheduleCall, ScheduleResult> {
  readonly name = 'schedule';
  override readonly extraPauseMs = 500;

  constructor(
    clock: Clock,
    private readonly executions: ReadExecutions,
  ) {
    super(clock);
  }

  async prepare(session: Session): Promise<void> {
    await setPaused(session, false);
  }

  async act(session: Session, random: Random): Promise<void> {
    await this.send(session, { name: random.pick(JOBS) });
  }

  async finish(session: Session): Promise<void> {
    await setPaused(session, true);
    for (const name of JOBS) {
      const operation = await this.send(session, { name });
      if (operation.outcome !== 'ok') throw new Error(operation.reason);
    }
  }

  check(): Verdict {
    return checkSchedule(this.history, this.executions(), JOBS);
  }

  private send(session: Session, call: ScheduleCall) {
    return this.perform(session, call, { path: 'schedule', body: call }, (it) =>
      resultSchema.parse(it),
    );
  }
}

async function setPaused(session: Session, paused: boolean): Promise<void> {
  const reply = await session.request('scheduling', { paused });
  if (reply.outcome !== 'ok') throw new Error(reply.reason);
}
