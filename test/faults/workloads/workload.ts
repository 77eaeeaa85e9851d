/** A workload: the operations that clients run, and their recorded history. */
import type { Verdict } from '../checkers/violation.js';
import type { Execution } from '../history/execution.js';
import type { Operation } from '../history/operation.js';
import type { Layout } from '../layouts.js';
import type { Injected } from '../nemesis/nemesis.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';

export interface Workload {
  readonly name: string;
  readonly counts: OutcomeCounts;
  /** Multiplies the number of clients at each member. */
  readonly clientFactor: number;
  /** Milliseconds that a client waits after each operation, in addition to the usual pause. */
  readonly extraPauseMs: number;
  /** Whether this client never writes. */
  onlyReads?(client: number): boolean;
  /** Prepares the cluster before the clients start. Throws if that fails, and may then be called again. */
  prepare?(session: Session): Promise<void>;
  /** If this exists, the workload continues after its final reads, while the cluster restores a backup. */
  beforeBackup?(): void;
  /** One operation of one client. */
  act(session: Session, random: Random): Promise<void>;
  /** A final linearizable read of all data. Throws if the read fails. */
  finish(session: Session): Promise<void>;
  /** @param steps the steps of the schedule whose faults all took effect */
  check(steps: readonly Injected[], layout: Layout): Verdict;
  /**
   * The start time, on the run's clock, of the latest successful operation through the host. Negative infinity if there
   * is none.
   */
  lastSuccess(host: number): number;
  /** When, on the run's clock, each write was acknowledged. Only writes that always commit something count. */
  acknowledgedWrites(): readonly number[];
}

export type OutcomeCounts = Record<Operation<unknown, unknown>['outcome'], number>;

/** The clock that all histories of a run share, in milliseconds since its start. */
export type Clock = () => number;

/** Returns what the jobs of all members have recorded so far. */
export type ReadExecutions = () => readonly Execution[];

/** Keeps the history of one kind of operation. */
export abstract class RecordedWorkload<Call, Result> implements Workload {
  abstract readonly name: string;
  readonly counts: OutcomeCounts = { ok: 0, failed: 0, unknown: 0 };
  readonly clientFactor: number = 1;
  readonly extraPauseMs: number = 0;
  protected readonly history: Operation<Call, Result>[] = [];
  private readonly successes = new Map<number, number>();

  constructor(protected readonly clock: Clock) {}

  abstract act(session: Session, random: Random): Promise<void>;
  abstract finish(session: Session): Promise<void>;
  abstract check(steps: readonly Injected[], layout: Layout): Verdict;

  lastSuccess(host: number): number {
    return this.successes.get(host) ?? Number.NEGATIVE_INFINITY;
  }

  acknowledgedWrites(): readonly number[] {
    return this.history
      .filter(({ outcome, call }) => outcome === 'ok' && this.alwaysCommits(call))
      .map(({ ended }) => ended);
  }

  protected alwaysCommits(_call: Call): boolean {
    return false;
  }

  /** Whether a result shows that the member can use the database. */
  protected showsAvailability(_result: Result): boolean {
    return true;
  }

  /** Sends the request and records its outcome. */
  protected async perform(
    session: Session,
    call: Call,
    request: { readonly path: string; readonly body: unknown },
    parse: (value: unknown) => Result,
  ): Promise<Operation<Call, Result>> {
    const { client } = session;
    const began = this.clock();
    const reply = await session.request(request.path, request.body);
    const invocation = { client, call, began, ended: this.clock() };
    const operation: Operation<Call, Result> =
      reply.outcome === 'ok'
        ? { ...invocation, outcome: 'ok', result: parse(reply.value) }
        : { ...invocation, outcome: reply.outcome, reason: reply.reason };
    this.history.push(operation);
    this.counts[operation.outcome] += 1;
    if (operation.outcome === 'ok' && this.showsAvailability(operation.result))
      this.successes.set(session.member.host, began);
    return operation;
  }
}
