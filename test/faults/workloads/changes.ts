/** Writes to a watched table, and keeps caches of it whose watches resume on any member. */
import { z } from 'zod';
import { checkChanges, reconciledRows, type Comparison, type Rows } from '../checkers/changes.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload, type Clock, type ReadExecutions } from './workload.js';

export type ChangesCall =
  | {
      readonly kind: 'write';
      readonly statement: string;
      readonly id: number;
      readonly value: number;
    }
  | { readonly kind: 'follow'; readonly after: string | undefined }
  | { readonly kind: 'read' };

const rows = z.record(z.string(), z.number());
const resultSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['written', 'timeout']) }),
  z.object({
    kind: z.literal('batch'),
    cursor: z.string(),
    isReset: z.boolean(),
    ids: z.array(z.number()),
    rows,
  }),
  z.object({
    kind: z.literal('read'),
    table: rows,
    results: rows,
    cache: rows,
    unfinished: z.array(z.string()),
  }),
]);
type Result = z.output<typeof resultSchema>;

/** Writes go to the newest rows. An older row keeps its value, so no later change repairs a missed one. */
const ACTIVE_ROWS = 6;
/** The rows with negative ids, for which every run hangs. They can fill all slots of three members. */
const BROKEN_ROWS = 30;
/** The share of the writes that change all broken rows, which ends their backoff. */
const BROKEN_SHARE = 0.01;
/** The row whose value shows that a copy has seen every earlier write. */
const MARKER = 0;

interface Cache {
  cursor: string | undefined;
  rows: Rows;
  isBusy: boolean;
}

const newCache = (): Cache => ({ cursor: undefined, rows: {}, isBusy: false });

export class ChangesWorkload extends RecordedWorkload<ChangesCall, Result> {
  readonly name = 'changes';
  override readonly extraPauseMs = 50;
  private readonly moving = [newCache(), newCache()];
  /** It follows only before a comparison, so its cursor is as old as possible. */
  private readonly parked = newCache();
  private readonly comparisons: Comparison[] = [];
  private readonly figures = { batches: 0, resets: 0 };
  private newestId = ACTIVE_ROWS;
  private lastValue = 0;
  /** The marker's value, while it is the last write. */
  private marker: number | undefined;

  constructor(
    clock: Clock,
    private readonly executions: ReadExecutions,
  ) {
    super(clock);
  }

  async prepare(session: Session): Promise<void> {
    await this.follow(session, this.parked);
    if (this.parked.cursor === undefined) throw new Error('the watch has not started');
  }

  /** A restore needs no preparation: the reconciler must also run for the rows that it removes. */
  beforeBackup(): void {}

  async act(session: Session, random: Random): Promise<void> {
    const cache = random.pick(this.moving);
    if (!cache.isBusy && random.fraction() < 0.3) return this.follow(session, cache);
    this.marker = undefined;
    if (random.fraction() < BROKEN_SHARE) {
      const value = (this.lastValue += 1);
      await this.send(session, {
        kind: 'write',
        statement: 'touchBroken',
        id: -BROKEN_ROWS,
        value,
      });
      return;
    }
    const statement = random.pick(['update', 'update', 'delete', 'put', 'put', 'put']);
    const oldest = this.newestId - ACTIVE_ROWS + 1;
    const id = statement === 'put' ? (this.newestId += 1) : random.integer(oldest, this.newestId);
    await this.send(session, { kind: 'write', statement, id, value: (this.lastValue += 1) });
  }

  /** Throws until every copy has seen the marker. */
  async finish(session: Session): Promise<void> {
    if (this.marker === undefined) {
      const value = (this.lastValue += 1);
      if (!(await this.send(session, { kind: 'write', statement: 'put', id: MARKER, value })))
        throw new Error('the marker was not written');
      this.marker = value;
    }
    const caches = [this.parked, ...this.moving];
    for (const cache of caches) {
      if (cache.rows[MARKER] !== this.marker) await this.follow(session, cache);
    }
    // This order ensures that `unfinished` includes the jobs of all changes before the marker.
    const reconciledMarker = reconciledRows(this.executions())[MARKER];
    const result = await this.send(session, { kind: 'read' });
    if (result?.kind !== 'read') throw new Error('the read failed');
    if (result.unfinished.length > 0)
      throw new Error(`the reconciler has not finished: ${result.unfinished.join('; ')}`);
    if (reconciledMarker !== result.results[MARKER])
      throw new Error('the reconciler has not seen the last write');
    const copies = {
      ...Object.fromEntries(caches.map((cache, at) => [`the client cache ${at + 1}`, cache.rows])),
      [`the cache of host ${session.member.host}`]: result.cache,
    };
    const behind = Object.entries(copies).find(([, copy]) => copy[MARKER] !== this.marker);
    if (behind !== undefined) throw new Error(`${behind[0]} has not seen the last write`);
    this.comparisons.push(
      { table: result.table, copies },
      {
        table: result.results,
        copies: { 'the reconciled state': reconciledRows(this.executions()) },
      },
    );
  }

  check(): Verdict {
    const runs = this.executions().filter(({ kind }) => kind === 'reconciled').length;
    return checkChanges(this.comparisons, { ...this.figures, 'reconciler runs': runs });
  }

  protected override showsAvailability({ kind }: Result): boolean {
    return kind !== 'timeout';
  }

  private async follow(session: Session, cache: Cache): Promise<void> {
    cache.isBusy = true;
    const batch = await this.send(session, { kind: 'follow', after: cache.cursor });
    cache.isBusy = false;
    if (batch?.kind !== 'batch') return;
    this.figures[batch.isReset ? 'resets' : 'batches'] += 1;
    const kept = batch.isReset ? {} : { ...cache.rows };
    for (const id of batch.ids) delete kept[id];
    Object.assign(cache, { cursor: batch.cursor, rows: { ...kept, ...batch.rows } });
  }

  private async send(session: Session, call: ChangesCall): Promise<Result | undefined> {
    const operation = await this.perform(session, call, { path: 'changes', body: call }, (it) =>
      resultSchema.parse(it),
    );
    return operation.outcome === 'ok' ? operation.result : undefined;
  }
}
