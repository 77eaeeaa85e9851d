/** Contract: any tree of overlapping transactions stores exactly the rows whose transactions all resolved. */
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import type { EntityManager } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { casesOf } from '../fuzz/cases.fixture.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Item } from './entities.fixture.js';

/**
 * Whose manager a step uses: its own transaction's, the parent's, the outermost transaction's, or the data source's.
 */
type Via = 'own' | 'parent' | 'outermost' | 'global';

type Step =
  | { readonly kind: 'insert' | 'save' | 'read' | 'stream'; readonly via: Via }
  | { readonly kind: 'pause' }
  | { readonly kind: 'child'; readonly via: Via; readonly isAwaited: boolean; readonly plan: Plan };

interface Plan {
  readonly api: 'transaction' | 'retryableTransaction' | 'startTransaction';
  /** The branches run concurrently, and the steps of each in order. */
  readonly branches: readonly (readonly Step[])[];
  readonly fails: boolean;
}

function plans(depth: number): fc.Arbitrary<Plan> {
  const via = fc.constantFrom<Via>('own', 'parent', 'outermost', 'global');
  const kind = fc.constantFrom('insert', 'save', 'read', 'stream');
  const steps: fc.Arbitrary<Step>[] = [fc.record({ kind, via }), fc.constant({ kind: 'pause' })];
  if (depth > 0) {
    const plan = plans(depth - 1);
    steps.push(fc.record({ kind: fc.constant('child'), via, isAwaited: fc.boolean(), plan }));
  }
  const branch = fc.array(fc.oneof(...steps), { minLength: 1, maxLength: 3 });
  return fc.record({
    api: fc.constantFrom('transaction', 'transaction', 'retryableTransaction', 'startTransaction'),
    branches: fc.array(branch, { minLength: 1, maxLength: 2 }),
    fails: fc.constantFrom(false, false, true),
  });
}

/** Runs a plan, and records what the database must contain afterwards. */
class Run {
  readonly transactions: Promise<void>[] = [];
  readonly violations: string[] = [];
  /** Each row, with its enclosing transactions from the outermost inward. */
  private readonly rows = new Map<string, readonly Plan[]>();
  private readonly managers = new Map<Plan | undefined, EntityManager>();

  constructor(private readonly db: DqliteDataSource) {}

  get expectedRows(): string[] {
    const kept = [...this.rows].filter(([, path]) => path.every(({ fails }) => !fails));
    return kept.map(([name]) => name).toSorted();
  }

  transact(plan: Plan, manager: EntityManager, around: readonly Plan[]): Promise<void> {
    const planned = new Error('planned');
    const path = [...around, { ...plan }];
    const work = async (own: EntityManager): Promise<void> => {
      this.managers.set(path.at(-1), own);
      await Promise.all(plan.branches.map((steps) => this.runSteps(steps, path)));
      if (plan.fails) throw planned;
    };
    const done = this.begin(plan, manager, around.at(-1), work).catch((error: unknown) => {
      if (error !== planned) this.violations.push(String(error));
    });
    this.transactions.push(done);
    return done;
  }

  private async begin(
    { api }: Plan,
    manager: EntityManager,
    parent: Plan | undefined,
    work: (own: EntityManager) => Promise<void>,
  ): Promise<void> {
    if (api === 'transaction' || parent?.api === 'startTransaction')
      return manager.transaction(work);
    if (api === 'retryableTransaction') return this.db.retryableTransaction(work);
    const runner = this.db.createQueryRunner();
    try {
      await runner.startTransaction();
      await work(runner.manager);
      await runner.commitTransaction();
    } catch (error) {
      await runner.rollbackTransaction();
      throw error;
    } finally {
      await runner.release();
    }
  }

  private async runSteps(steps: readonly Step[], path: readonly Plan[]): Promise<void> {
    for (const step of steps) {
      if (step.kind === 'pause') {
        await turn();
        continue;
      }
      // A transaction without a callback can be reached only through its query runner.
      const via = path.at(-1)?.api === 'startTransaction' ? 'own' : step.via;
      const transaction = {
        own: path.at(-1),
        parent: path.at(-2),
        outermost: path[0],
        global: undefined,
      }[via];
      const manager = this.managers.get(transaction) ?? this.db.manager;
      if (step.kind === 'child') {
        const child = this.transact(step.plan, manager, path);
        if (step.isAwaited) await child;
      } else if (step.kind === 'insert') {
        await manager.insert(Item, this.newRow(path));
      } else if (step.kind === 'save') {
        await manager.save(Item, [this.newRow(path), this.newRow(path)]);
      } else {
        const query = manager.createQueryBuilder(Item, 'item').select('name');
        const rows = step.kind === 'read' ? query.getRawMany() : (await query.stream()).toArray();
        this.checkRead(await rows, path);
      }
    }
  }

  private newRow(path: readonly Plan[]): { name: string } {
    const name = `row ${this.rows.size}`;
    this.rows.set(name, path);
    return { name };
  }

  /** A read sees no row of a transaction that fails, unless it runs inside it or a `startTransaction()` is involved. */
  private checkRead(rows: readonly { name: string }[], reader: readonly Plan[]): void {
    for (const { name } of rows) {
      const others = this.rows.get(name)?.filter((plan) => !reader.includes(plan)) ?? [];
      if (others.some(({ fails }) => fails) && others[0]?.api !== 'startTransaction') {
        this.violations.push(`dirty read of ${name}`);
      }
    }
  }
}

describe.each(ENGINES)('trees of transactions on $name', (engine) => {
  const databases = databasesOn(engine);

  it('store a row if and only if all enclosing transactions resolve', async () => {
    const db = await databases.open({ entities: [Item] });
    const property = fc.property(plans(3), async (plan) => {
      await db.manager.clear(Item);
      const run = new Run(db);
      await run.transact(plan, db.manager, []);
      for (const transaction of run.transactions) await transaction;
      const stored = await db.manager.find(Item);
      expect(run.violations).toEqual([]);
      expect(stored.map(({ name }) => name).toSorted()).toEqual(run.expectedRows);
    });
    await fc.assert(property, casesOf(0.4));
  });
});
