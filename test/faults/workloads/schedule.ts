/** The members start the scheduled jobs on their own. The clients only read the jobs' histories. */
import { z } from 'zod';
import { checkSchedule, type ScheduleCall, type ScheduleResult } from '../checkers/schedule.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload, type Clock, type ReadExecutions } from './workload.js';

/** These match `cluster/services.mjs`. */
const JOBS = ['overlapping', 'exclusive'];
/** More than the clocks are ahead after the faults. */
const MAX_OFFSET_MS = 300_000;

const resultSchema = z.array(z.number());

export class ScheduleWorkload extends RecordedWorkload<ScheduleCall, ScheduleResult> {
  readonly name = 'schedule';
  override readonly extraPauseMs = 500;
  /** The machine's time when the faults had ended. */
  private healedAt: number | undefined;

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
    this.requireRecentRuns();
    await setPaused(session, true);
    for (const name of JOBS) {
      const operation = await this.send(session, { name });
      if (operation.outcome !== 'ok') throw new Error(operation.reason);
    }
  }

  check(): Verdict {
    return checkSchedule(this.history, this.executions(), JOBS);
  }

  /** @throws unless each job has run for a right time since the faults have ended */
  private requireRecentRuns(): void {
    const healedAt = (this.healedAt ??= Date.now());
    const recent = this.executions()
      .filter((it) => it.kind === 'run-started')
      .filter(
        ({ scheduledFor }) => scheduledFor > healedAt && scheduledFor < Date.now() + MAX_OFFSET_MS,
      );
    const idle = JOBS.filter((name) => !recent.some((run) => run.name === name));
    if (idle.length > 0) throw new Error(`${idle.join(' and ')} did not resume`);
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
