/** Streams the keys of changed rows, and waits for the methods that react to them. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { inRootContext, performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import type { EntityTarget, ObjectLiteral } from 'typeorm';
import { z } from 'zod';
import { POLL_INTERVAL_MS } from '../common/background-loops.js';
import { ServiceDatabase, shuttingDown } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { aborted, forwardAbort, pause, waitAtMost, withTimeout } from '../common/signals.js';
import { integer, MAX_TIMER_MS, parse, signalSchema } from '../common/validation.js';
import { ChangeLog, isAfter, type LogPage, type Position } from './change-log.js';
import { ChangeNotices } from './change-notices.js';
import { entitySchema, parseEntities, type Entity as AnyEntity } from './decorators.js';
import { HandlerWaiter, type HandlerResults } from './handler-waiter.js';
import { MemberReleases } from './member-releases.js';
import { ReconcilerWaiter, type ReconcilerResults } from './reconciler-waiter.js';
import { Reconcilers } from './reconcilers.js';
import { foldName, type RowKey } from './row-keys.js';
import { TRIGGER_COUNT } from './triggers.js';
import { useOf } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

/**
 * Up to 1,000 rows that were inserted, updated or deleted, or a reset. After a reset, read all rows again. To resume
 * after this batch, on any member, pass its `cursor` as `after`.
 */
export type ChangeBatch<Entity = ObjectLiteral> =
  | { readonly cursor: string; readonly keys: RowKey<Entity>[]; readonly reset?: undefined }
  | { readonly cursor: string; readonly keys?: undefined; readonly reset: true };

export interface WatchOptions {
  /** The cursor of the last batch that you have processed. Without one, the first batch is a reset. */
  readonly after?: string | undefined;
  /** Ends the watch, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface ChangeWaitOptions {
  /** When the call resolves at the latest, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** How long a query may outlast the timeout of a wait. Without a quorum, the wait then rejects. */
const LAST_READ_MS = 1_000;

const waitOptionsSchema = z.strictObject({
  timeoutMs: integer(1, MAX_TIMER_MS).default(10_000),
  signal: signalSchema,
});

const CURSOR_RULE = "must be a batch's cursor. To start with a reset, omit it";
const optionsSchema = z.strictObject({
  after: z
    .string(CURSOR_RULE)
    // Accept a plain number, with which a browser resumes after an SSE error event of Nest. It gets a reset.
    .regex(/^(?:\d{1,15}-\d{1,15}|\d*)$/, CURSOR_RULE)
    .nullish(),
  signal: signalSchema,
});

/** The time between two notices for one table. Its watches share the reads that start during it, by cursor. */
interface Round {
  readonly ended: AbortController;
  readonly reads: Map<string, Promise<LogPage>>;
}

/** Gives access to the changes of the tables that a migration has passed to `watchTable()`. */
@Injectable()
export class ChangeFeed {
  private readonly rounds = new Map<string, Round>();
  /** Aborts when the current or the next session stops. */
  private stopping = new AbortController();

  /** @internal */
  constructor(
    private readonly log: ChangeLog,
    private readonly tables: WatchedTables,
    private readonly database: ServiceDatabase,
    private readonly dataSource: DqliteDataSource,
    private readonly runtime: ServiceRuntime,
    private readonly handlers: HandlerWaiter,
    private readonly reconcilers: ReconcilerWaiter,
    private readonly methods: Reconcilers,
    private readonly releases: MemberReleases,
    notices: ChangeNotices,
  ) {
    notices.on(({ concerns }) => {
      for (const [source, { ended }] of this.rounds) {
        if (!concerns(source)) continue;
        this.rounds.delete(source);
        ended.abort(null);
      }
    });
    runtime.register(async ({ stopping }) => {
      await aborted(stopping);
      this.stopping.abort(shuttingDown());
      this.stopping = new AbortController();
    });
  }

  /**
   * Yields a batch after each committed change. It reads the next batch only when you ask for it, and continues through
   * a failover.
   *
   * @throws the reason of `signal`; the database's error if there is no quorum; ServiceError `SHUTTING_DOWN`,
   * `INVALID_ARGUMENT`, or `MISUSE` in a transaction and for a table that is not watched
   *
   * @example
   * for await (const batch of changes.watch(Device, { after: cursor, signal })) {
   *   await (batch.reset ? reloadAll() : reload(batch.keys));
   *   cursor = batch.cursor;
   * }
   */
  watch<Entity extends ObjectLiteral>(
    entity: EntityTarget<Entity>,
    options: WatchOptions = {},
  ): AsyncIterableIterator<ChangeBatch<Entity>> {
    const returned = new AbortController();
    const batches = this.batches(entity, options, returned.signal);
    return {
      [Symbol.asyncIterator]() {
        return this;
      },
      next: () =>
        batches.next().catch((error: unknown) => {
          if (!returned.signal.aborted) throw error;
          return { done: true, value: undefined };
        }),
      // Abort first, because a generator's own `return()` would wait for the pending `next()`, and so for the next change.
      return() {
        returned.abort(null);
        return batches.return();
      },
    };
  }

  /**
   * Waits until the `@OnChange()` methods for `entities` have run on all online members, for everything that was committed
   * before this call. A failure or a timeout is part of the result.
   *
   * @throws the errors of {@link watch}
   *
   * @example
   * await devices.save(device);
   * const { failed, timedOut } = await changes.waitForHandlers(Device, { timeoutMs: 5_000 });
   */
  waitForHandlers(
    entities: EntityTarget<ObjectLiteral> | readonly EntityTarget<ObjectLiteral>[],
    options: ChangeWaitOptions = {},
  ): Promise<HandlerResults> {
    return this.wait('waitForHandlers()', entities, options, async (sources, deadline) => {
      const [head, witnesses] = await this.database.idempotent(() =>
        Promise.all([this.log.head(), this.releases.witnesses()]),
      );
      return this.handlers.wait(sources, head, witnesses, deadline);
    });
  }

  /**
   * Waits until the reconcilers of `entities` have no run left in the cluster, other than retries. Use it in tests: while
   * rows keep changing, it times out.
   *
   * @throws the errors of {@link watch}
   *
   * @example
   * expect(await changes.waitForReconcilers(Device)).toEqual({ failed: [], timedOut: false });
   */
  waitForReconcilers(
    entities: EntityTarget<ObjectLiteral> | readonly EntityTarget<ObjectLiteral>[],
    options: ChangeWaitOptions = {},
  ): Promise<ReconcilerResults> {
    return this.wait('waitForReconcilers()', entities, options, (sources, deadline) =>
      this.reconcilers.wait(sources, deadline),
    );
  }

  /**
   * Lets the reconcilers of a new table run for the `@ExternalKeys()` that have no row, as
   * `microctl reconcilers confirm-cleanup` does. Use it in tests. Never call it at startup, because a rebuilt cluster
   * would then delete all resources before its restore.
   *
   * @throws ServiceError `NOT_FOUND` if the entity has no `@ExternalKeys()` method; the database's error
   */
  async confirmCleanup(entity: EntityTarget<ObjectLiteral>): Promise<void> {
    const call = 'confirmCleanup()';
    const use = useOf(this.dataSource, parse(entitySchema, entity, `argument of ${call}`), call);
    await this.methods.confirmCleanup(use.entity.tableName);
  }

  private async wait<Results>(
    call: string,
    entities: AnyEntity | readonly AnyEntity[],
    options: ChangeWaitOptions,
    work: (sources: readonly string[], deadline: AbortSignal) => Promise<Results>,
  ): Promise<Results> {
    const { timeoutMs, signal } = parse(waitOptionsSchema, options, `options of ${call}`);
    const sources = parseEntities(entities, `argument of ${call}`).map((entity) =>
      foldName(useOf(this.dataSource, entity, call).entity.tableName),
    );
    this.rejectUnusable(call);
    const signals = [signal, this.stopping.signal, this.database.closed];
    const results = await withSignal(signals, (any) =>
      withTimeout(timeoutMs, [any], (deadline) =>
        this.database.bounded(() => work(sources, deadline), any, timeoutMs + LAST_READ_MS),
      ),
    );
    throwIfAborted(signals);
    return results;
  }

  private async *batches<Entity extends ObjectLiteral>(
    entity: EntityTarget<Entity>,
    options: WatchOptions,
    returned: AbortSignal,
  ): AsyncGenerator<ChangeBatch<Entity>, void> {
    const { after, signal } = parse(optionsSchema, options, 'options of watch()');
    const use = useOf(
      this.dataSource,
      parse(entitySchema, entity, 'argument of watch()'),
      'watch()',
    );
    this.rejectUnusable('watch()');
    const signals = [signal, returned, this.stopping.signal, this.database.closed];
    const verify = () => withSignal(signals, (any) => this.tables.require(use, any));
    const table = await verify();
    for (let position = parseCursor(after ?? ''); ;) {
      throwIfAborted(signals);
      const round = this.roundOf(table.source);
      const reading = this.read(round, table.source, position);
      await waitAtMost(Infinity, reading, ...signals);
      throwIfAborted(signals);
      const page = await reading;
      if (page.triggers < TRIGGER_COUNT) await verify();
      const isReset = page.hasGap || page.hasReset;
      const keys = isReset ? [] : page.keys.map((key) => table.toEntityKey<Entity>(key));
      position = isReset ? page.head : page.next;
      const cursor = formatCursor(position);
      if (isReset) yield { cursor, reset: true };
      else if (keys.length > 0) yield { cursor, keys };
      // All watches poll at the same moments, so that they share that read too.
      const untilPollMs = POLL_INTERVAL_MS - (performance.now() % POLL_INTERVAL_MS);
      if (!isAfter(page.head, position)) await pause(untilPollMs, round.ended.signal, ...signals);
    }
  }

  private rejectUnusable(call: string): void {
    if (this.runtime.isOpen && this.runtime.session === undefined) throw shuttingDown();
    if (!this.database.isInTransaction()) return;
    throw new ServiceError(
      'MISUSE',
      `A transaction cannot see the changes that commit after it has begun. Call ${call} outside it`,
    );
  }

  private roundOf(source: string): Round {
    const round = this.rounds.get(source) ?? { ended: new AbortController(), reads: new Map() };
    this.rounds.set(source, round);
    return round;
  }

  private read({ reads }: Round, source: string, after: Position | undefined): Promise<LogPage> {
    const read = () =>
      this.database.idempotent(() => this.log.read([source], after, after ? undefined : 0), {
        signal: this.database.closed,
      });
    // Until the startup hooks have finished, only their own queries are admitted.
    if (this.runtime.session === undefined) return read();
    const cursor = after ? formatCursor(after) : '';
    const reading = reads.get(cursor) ?? inRootContext(read).finally(() => reads.delete(cursor));
    reads.set(cursor, reading);
    return reading;
  }
}

function formatCursor({ epoch, revision }: Position): string {
  return `${epoch}-${revision}`;
}

function parseCursor(cursor: string): Position | undefined {
  const [epoch = 0, revision] = cursor.split('-').map(Number);
  return revision === undefined ? undefined : { epoch, revision };
}

type Signals = readonly (AbortSignal | undefined)[];

function throwIfAborted(signals: Signals): void {
  for (const signal of signals) signal?.throwIfAborted();
}

/** Runs `work` with a signal that aborts with any of `signals`, and then rejects with that signal's own reason. */
async function withSignal<T>(signals: Signals, work: (any: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const unlink = forwardAbort(controller, ...signals);
  try {
    return await work(controller.signal);
  } catch (error) {
    throw controller.signal.aborted ? controller.signal.reason : error;
  } finally {
    unlink();
  }
}
