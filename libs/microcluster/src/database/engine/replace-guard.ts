/** Refuses a statement with the conflict policy REPLACE if a feature needs the delete triggers that it would skip. */
import {
  DqliteError,
  type SqlAcquireOptions,
  type SqlCallOptions,
  type SqlConnection,
  type SqlEngine,
  type SqlExecutor,
} from '@microcluster/dqlite';
import {
  classify,
  ForwardingConnection,
  ForwardingEngine,
  type Statements,
} from '@microcluster/dqlite/internal';
import { performance } from '@microcluster/dqlite/internal/timers';
import type { Feature } from '../../settings/features.js';
import { executorOn } from '../sql/any-connection.js';
import { foldName, quoteAlways } from '../sql/sql-literals.js';

/** How long a table that no feature has listed is not checked again. Only a migration adds a table to a list. */
const UNLISTED_MS = 5000;

type Refusals = NonNullable<Feature['replaceRefusals']>;

export class ReplaceGuard {
  private readonly hooks: readonly Refusals[];
  private listed = new Set<string>();
  private listedAt = -Infinity;

  constructor(features: readonly Feature[]) {
    this.hooks = features.flatMap(({ replaceRefusals }) => replaceRefusals ?? []);
  }

  wrap(engine: SqlEngine): SqlEngine {
    return this.hooks.length === 0 ? engine : new ReplaceGuardedEngine(engine, this);
  }

  /** @returns undefined if the statements need no check */
  check(
    statements: Statements,
    on: SqlExecutor,
    options?: SqlCallOptions,
  ): Promise<void> | undefined {
    const isCurrent = performance.now() - this.listedAt < UNLISTED_MS;
    const tables = statements
      .map(({ sql }) => classify(sql))
      .flatMap(({ replaces, target }) => (replaces && target ? target.name : []))
      .filter((table) => !isCurrent || this.listed.has(foldName(table)));
    return tables.length === 0 ? undefined : this.checkTables(tables, on, options);
  }

  private async checkTables(
    tables: string[],
    on: SqlExecutor,
    options?: SqlCallOptions,
  ): Promise<void> {
    const sql = executorOn(on, { ...options, consistency: 'leader' });
    const refusals: [table: string, reason: string | undefined][] = [];
    for (const hook of this.hooks) refusals.push(...(await hook(sql)));
    this.listed = new Set(refusals.map(([table]) => foldName(table)));
    this.listedAt = performance.now();
    const written = tables.map(foldName);
    for (const [table, reason] of refusals) {
      if (reason === undefined || !written.includes(foldName(table))) continue;
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `REPLACE on ${quoteAlways(table)}`,
        reason,
      });
    }
  }
}

class ReplaceGuardedEngine extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly guard: ReplaceGuard,
  ) {
    super(inner);
  }

  protected override intercept<T>(
    statements: Statements,
    send: () => Promise<T>,
    options?: SqlCallOptions,
  ): Promise<T> {
    return this.guard.check(statements, this.inner, options)?.then(send) ?? send();
  }

  override async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return new ReplaceGuardedConnection(await super.acquire(options), this.guard);
  }
}

class ReplaceGuardedConnection extends ForwardingConnection {
  /** Settles when the last delayed call has ended. Later calls wait for it, so that they keep their order. */
  private delay: Promise<unknown> | undefined;

  constructor(
    inner: SqlConnection,
    private readonly guard: ReplaceGuard,
  ) {
    super(inner);
  }

  protected override intercept<T>(
    statements: Statements,
    send: () => Promise<T>,
    options?: SqlCallOptions,
  ): Promise<T> {
    return this.inOrder(() => this.guard.check(statements, this.inner, options)?.then(send), send);
  }

  override commit(options?: SqlCallOptions): Promise<void> {
    return this.inOrder(undefined, () => super.commit(options));
  }

  override rollback(options?: SqlCallOptions): Promise<void> {
    return this.inOrder(undefined, () => super.rollback(options));
  }

  private inOrder<T>(
    checked: (() => Promise<T> | undefined) | undefined,
    send: () => Promise<T>,
  ): Promise<T> {
    const delayed = this.delay?.then(() => checked?.() ?? send()) ?? checked?.();
    if (delayed === undefined) return send();
    const delay = Promise.allSettled([delayed]).finally(() => {
      if (this.delay === delay) this.delay = undefined;
    });
    this.delay = delay;
    return delayed;
  }
}
