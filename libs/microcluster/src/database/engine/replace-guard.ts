/** Refuses a statement with the conflict policy REPLACE if a feature needs the delete triggers that it would skip. */
import { DqliteError, type SqlCallOptions, type SqlExecutor } from '@microcluster/dqlite';
import {
  classify,
  type Interceptor,
  type PromiseCall,
  type Wrapper,
} from '@microcluster/dqlite/internal';
import { performance } from '@microcluster/dqlite/internal/timers';
import type { Feature } from '../../settings/features.js';
import { executorOn } from '../sql/any-connection.js';
import { foldName, quoteAlways } from '../sql/sql-literals.js';

/** How long a verdict that allows REPLACE is used, so that another member's change of the schema soon applies. */
const ALLOWED_MS = 1000;

type Refusals = NonNullable<Feature['replaceRefusals']>;

/** @returns no wrapper if no feature needs one */
export function guardingReplace(features: readonly Feature[]): Wrapper[] {
  const hooks = features.flatMap(({ replaceRefusals }) => replaceRefusals ?? []);
  const guard = new ReplaceGuard(hooks);
  return hooks.length === 0 ? [] : [(engine) => interceptor(guard, engine)];
}

function interceptor(guard: ReplaceGuard, engine: SqlExecutor): Interceptor {
  /** Settles when the connection's last delayed call has ended. Later calls wait for it, so that they keep their order. */
  let delay: Promise<unknown> | undefined;
  return (call) => {
    if (call.method === 'stream' || call.method === 'release') return call.next();
    const checked = (): Promise<unknown> | undefined =>
      guard.check(call, call.connection ?? engine)?.then(() => call.next());
    const delayed = delay?.then(() => checked() ?? call.next()) ?? checked();
    if (delayed === undefined || call.connection === undefined) return delayed ?? call.next();
    const settled = Promise.allSettled([delayed]).finally(() => {
      if (delay === settled) delay = undefined;
    });
    delay = settled;
    return delayed;
  };
}

class ReplaceGuard {
  private refused = new Map<string, string>();
  private readAt = -Infinity;

  constructor(private readonly hooks: readonly Refusals[]) {}

  /** @returns undefined if the statements need no check */
  check({ statements, options }: PromiseCall, on: SqlExecutor): Promise<void> | undefined {
    const tables: string[] = [];
    for (const { sql } of statements) {
      const { kind, replaces, target } = classify(sql);
      if (kind === 'ddl') this.readAt = -Infinity;
      if (replaces && target) tables.push(target.name);
    }
    if (tables.length === 0) return undefined;
    const isCurrent = performance.now() - this.readAt < ALLOWED_MS;
    const isAllowed = isCurrent && !tables.some((table) => this.refused.has(foldName(table)));
    return isAllowed ? undefined : this.checkTables(tables, on, options);
  }

  private async checkTables(
    tables: string[],
    on: SqlExecutor,
    options?: SqlCallOptions,
  ): Promise<void> {
    const sql = executorOn(on, { ...options, consistency: 'leader' });
    const refused = new Map<string, string>();
    for (const hook of this.hooks) {
      for (const [table, reason] of await hook(sql)) refused.set(foldName(table), reason);
    }
    this.refused = refused;
    this.readAt = performance.now();
    for (const table of tables) {
      const reason = refused.get(foldName(table));
      if (reason === undefined) continue;
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `REPLACE on ${quoteAlways(table)}`,
        reason,
      });
    }
  }
}
