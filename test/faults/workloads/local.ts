/** Writes of every form, and reads with `consistency: 'local'`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkLocalAvailability } from '../checkers/local-availability.js';
import { checkLocalReads } from '../checkers/local-reads.js';
import type { Verdict } from '../checkers/violation.js';
import {
  localResultSchema,
  READ_FORMS,
  successful,
  WRITE_FORMS,
  type LocalCall,
  type LocalOperation,
  type LocalRequest,
  type LocalResult,
  type ReadCall,
} from '../history/local-reads.js';
import type { Layout } from '../layouts.js';
import { PARTITION_ALL } from '../nemesis/faults/index.js';
import type { Injected } from '../nemesis/nemesis.js';
import type { Random } from '../random.js';
import { Session } from './session.js';
import { RecordedWorkload } from './workload.js';

const BOUNDS_MS = [0, 50, 300, 1_500, 5_000];
const HOLD_MS = { least: 100, most: 3_000 };
/** A member's own writes keep its reads current, which would hide a violation of the other guarantees. */
const WRITER_PAUSE = { probability: 0.1, ms: 2_500 };
/**
 * After a read on the leader, a member's clients pause for longer than `delay-replication` delays its copy. Otherwise each
 * read would send the next one to the leader too.
 */
const CATCH_UP_MS = 900;
const DEADLINE_MS = 10_000;
/** Short, so that a partitioned member gets reads with every bound, and a frozen one resumes with recent requests. */
const BOUNDED_TIMEOUT_MS = 1_000;
/** Longer than the application waits for its copy. */
const PROBE_TIMEOUT_MS = 60_000;
/** A shorter outage, which only an interrupted run has, may contain no read. */
const SHORTEST_OUTAGE_MS = 1_500;

export class LocalWorkload extends RecordedWorkload<LocalCall, LocalResult> {
  readonly name = 'local';
  /** Each client has one task, so that reads continue while the other clients wait for a leader. */
  private readonly tasks: readonly ((session: Session, random: Random) => Promise<unknown>)[] = [
    (session, random) => this.writeAndRead(session, random),
    (session, random) => this.readBounded(session, random),
    (session, random) => this.read(session, random),
    (session, random) => this.readSlowly(session, random),
  ];
  override readonly clientFactor = this.tasks.length;
  /** By host, when its clients continue. */
  private readonly pausedUntil = new Map<number, number>();
  private nextId = 1;

  onlyReads(client: number): boolean {
    return client % this.tasks.length !== 0;
  }

  async act(session: Session, random: Random): Promise<void> {
    if (this.clock() < (this.pausedUntil.get(session.member.host) ?? 0)) return;
    await this.tasks[session.client % this.tasks.length]?.(session, random);
  }

  async finish({ client, member }: Session): Promise<void> {
    const session = new Session(client, member, PROBE_TIMEOUT_MS);
    for (const request of [{ kind: 'probe', id: this.nextId++ }, { kind: 'log' }] as const) {
      const operation = await this.send(session, request);
      if (operation.outcome !== 'ok') throw new Error(operation.reason);
    }
  }

  check(steps: readonly Injected[], layout: Layout): Verdict {
    const outages = steps
      .filter(({ faults }) => faults.every((name) => name === PARTITION_ALL.name))
      .map(({ inEffect }) => inEffect)
      .filter(({ began, ended }) => ended - began >= SHORTEST_OUTAGE_MS);
    const availability = checkLocalAvailability(this.history, outages, layout);
    const reads = checkLocalReads(this.history);
    return {
      violations: [...availability.violations, ...reads.violations],
      undecided: [...availability.undecided, ...reads.undecided],
      figures: { ...availability.figures, ...reads.figures },
    };
  }

  protected override alwaysCommits({ kind }: LocalCall): boolean {
    return kind === 'write';
  }

  /** A read also succeeds on a member that has not recovered. */
  protected override showsAvailability({ kind }: LocalResult): boolean {
    return kind === 'write';
  }

  /** Reads without a pause, because the leader's next message would bring the copy up to date. */
  private async writeAndRead(session: Session, random: Random): Promise<void> {
    await this.send(session, { kind: 'write', id: this.nextId++, form: random.pick(WRITE_FORMS) });
    await this.read(session, random);
    if (random.fraction() < WRITER_PAUSE.probability) await sleep(WRITER_PAUSE.ms);
  }

  /** The first read may go to the leader. The second must then not return to an older copy. */
  private async readBounded({ client, member }: Session, random: Random): Promise<void> {
    const options = { maxStalenessMs: random.pick(BOUNDS_MS), deadlineMs: BOUNDED_TIMEOUT_MS };
    const session = new Session(client, member, BOUNDED_TIMEOUT_MS);
    const { outcome } = await this.read(session, random, options);
    if (outcome !== 'ok') return;
    await this.read(session, random, { ...options, maxStalenessMs: Math.max(...BOUNDS_MS) });
  }

  private readSlowly(session: Session, random: Random): Promise<LocalOperation> {
    const holdMs = random.integer(HOLD_MS.least, HOLD_MS.most);
    return this.read(session, random, { form: 'transaction', holdMs });
  }

  private async read(
    session: Session,
    random: Random,
    options?: Partial<ReadCall>,
  ): Promise<LocalOperation> {
    const defaults = {
      form: random.pick(READ_FORMS),
      maxStalenessMs: Infinity,
      deadlineMs: DEADLINE_MS,
    };
    const operation = await this.send(session, { kind: 'read', ...defaults, ...options });
    if (successful([operation], 'read')[0]?.result.source === 'leader') {
      this.pausedUntil.set(session.member.host, operation.ended + CATCH_UP_MS);
    }
    return operation;
  }

  private send(session: Session, body: LocalRequest): Promise<LocalOperation> {
    const call = { ...body, host: session.member.host };
    return this.perform(session, call, { path: 'local', body }, (it) =>
      localResultSchema.parse(it),
    );
  }
}
