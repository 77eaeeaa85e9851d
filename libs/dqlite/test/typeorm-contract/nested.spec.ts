/** Contract: a nested transaction is atomic, whatever else its parent does in the meantime. */
import { setImmediate as turn } from 'node:timers/promises';
import type { EntityManager, InsertEvent, TransactionCommitEvent } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import { DqliteError } from '../../src/errors/index.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Item } from './entities.fixture.js';

const ENDED = { driverError: { code: 'TRANSACTION_ENDED' } };
const DEADLOCK = {
  driverError: { code: 'TIMEOUT', message: expect.stringContaining('nested transaction') },
};

/** A promise that the test resolves. */
function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

const add = (manager: EntityManager, name: string): Promise<unknown> =>
  manager.query('INSERT INTO item (name) VALUES (?)', [name]);

/** The promise's rejection reason, or `resolved`. */
const outcomeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'resolved',
    (error: unknown) => error,
  );

describe.each(ENGINES)('nested transactions on $name', (engine) => {
  const databases = databasesOn(engine);
  const declined = new Error('declined');
  let db: DqliteDataSource;

  beforeEach(async () => {
    db = await databases.open({ entities: [Item] });
  });

  const names = async (): Promise<string[]> =>
    (await db.manager.find(Item, { order: { name: 'ASC' } })).map(({ name }) => name);

  const failing = (name: string) => async (manager: EntityManager) => {
    await add(manager, name);
    await turn();
    await turn();
    throw declined;
  };

  /** For a call that must time out. The deadline is too short for anything else. */
  const briefly = <T>(call: () => T): T => db.withOptions({ deadlineMs: 20 }, call);

  it('makes the parent wait for a child that it did not await', async () => {
    let child: Promise<unknown> | undefined;
    await db.transaction(async (manager) => {
      await add(manager, 'order');
      child = outcomeOf(db.transaction(failing('debit')));
    });
    expect(await child).toBe(declined);
    expect(await names()).toEqual(['order']);
  });

  it('keeps the rows of a sibling and of the parent when a child fails', async () => {
    await db.transaction((manager) =>
      Promise.allSettled([
        manager.transaction(failing('bad')),
        manager.transaction((inner) => add(inner, 'good')),
        manager.save(Item, [{ name: 'parent 1' }, { name: 'parent 2' }]),
      ]),
    );
    expect(await names()).toEqual(['good', 'parent 1', 'parent 2']);
  });

  it('rejects statements that a callback sends after its rollback', async () => {
    const rolledBack = gate();
    await db.transaction(async (manager) => {
      let late: Promise<unknown> | undefined;
      await outcomeOf(
        manager.transaction(async (inner) => {
          late = outcomeOf(rolledBack.opened.then(() => add(inner, 'late')));
          throw declined;
        }),
      );
      rolledBack.open();
      expect(await late).toMatchObject(ENDED);
    });
    expect(await names()).toEqual([]);
  });

  it('runs a child that begins after its parent has ended as an independent transaction', async () => {
    const ended = gate();
    let child: Promise<unknown> | undefined;
    await db.transaction(async () => {
      child = ended.opened.then(() => db.transaction((manager) => add(manager, 'child')));
    });
    ended.open();
    await child;
    expect(await names()).toEqual(['child']);
  });

  it('finishes a save() of the manager that was not awaited', async () => {
    let saved: Promise<unknown> | undefined;
    await db.transaction(async (manager) => {
      saved = manager.save(Item, [{ name: 'a' }, { name: 'b' }]);
    });
    await saved;
    expect(await names()).toEqual(['a', 'b']);
  });

  it('rolls a child back after its own signal has aborted', async () => {
    const cancel = new AbortController();
    await db.transaction(async (manager) => {
      const child = db.withOptions({ signal: cancel.signal }, () =>
        db.transaction(async (inner) => {
          await add(inner, 'child');
          cancel.abort();
        }),
      );
      await expect(child).rejects.toMatchObject({ driverError: { code: 'ABORTED' } });
      await add(manager, 'parent');
    });
    expect(await names()).toEqual(['parent']);
  });

  it('leaves retries to the outermost transaction', async () => {
    const calls: string[] = [];
    await db.retryableTransaction(async () => {
      calls.push('outer');
      await db.retryableTransaction(async () => {
        calls.push('inner');
        if (calls.length === 2) throw new DqliteError('LEADERSHIP_LOST', { address: 'a:1' });
      });
    });
    expect(calls).toEqual(['outer', 'inner', 'outer', 'inner']);
  });

  it('nests inside a read transaction', async () => {
    const counts = await db.readTransaction((manager) =>
      Promise.all([1, 2].map(() => manager.transaction((inner) => inner.count(Item)))),
    );
    expect(counts).toEqual([0, 0]);
  });

  it('runs children from a loop over a stream, which does not see their rows', async () => {
    const stored = Array.from({ length: 100 }, (_, at) => ({ name: `stored ${at}` }));
    await db.manager.insert(Item, structuredClone(stored));
    const seen: unknown[] = [];
    await db.transaction(async (manager) => {
      const rows = await manager
        .createQueryBuilder(Item, 'i')
        .select('name')
        .orderBy('id')
        .stream();
      for await (const row of rows) {
        if (seen.push(row) === 1) await db.transaction((inner) => add(inner, 'child'));
      }
    });
    expect(seen).toEqual(stored);
    expect(await names()).toHaveLength(101);
  });

  describe('in a subscriber', () => {
    it.each(['alone', 'inside a transaction'])('is atomic in a save() %s', async (where) => {
      const children: Promise<unknown>[] = [];
      db.subscribers.push({
        afterInsert({ manager, entity }: InsertEvent<Item>): void {
          children.push(
            outcomeOf(manager.transaction(failing(`${entity.name} failed`))),
            outcomeOf(manager.transaction((inner) => add(inner, `${entity.name} audited`))),
          );
        },
      });
      const save = (): Promise<unknown> => db.manager.save(Item, { name: 'a' });
      await (where === 'alone' ? save() : db.transaction(save));
      expect(await Promise.all(children)).toEqual([declined, 'resolved']);
      expect(await names()).toEqual(['a', 'a audited']);
    });

    it('can write at every event of a nested transaction', async () => {
      const note = (name: string) => (event: TransactionCommitEvent) => add(event.manager, name);
      await db.transaction(async () => {
        db.subscribers.push({
          beforeTransactionStart: note('before start'),
          afterTransactionStart: note('after start'),
          beforeTransactionRollback: note('before rollback'),
          afterTransactionRollback: note('after rollback'),
        });
        await expect(db.transaction(failing('child'))).rejects.toBe(declined);
      });
      expect(await names()).toEqual(['after rollback', 'before start']);
    });

    it.each(['beforeTransactionStart', 'beforeTransactionRollback'])(
      'leaves the parent usable when %s throws',
      async (event) => {
        await db.transaction(async (manager) => {
          db.subscribers.push({ [event]: () => Promise.reject(declined) });
          await expect(manager.transaction(failing('child'))).rejects.toBe(declined);
          await add(manager, 'parent');
        });
        expect(await names()).toEqual(['parent']);
      },
    );
  });

  describe('on a query runner', () => {
    it('lets others read, and rolls back a savepoint that is left open', async () => {
      await db.transaction(async (manager) => {
        const runner = db.createQueryRunner();
        await runner.startTransaction();
        await add(runner.manager, 'forgotten');
        const write = add(manager, 'parent');
        expect(await names()).toEqual(['forgotten']);
        await runner.release();
        await write;
      });
      expect(await names()).toEqual(['parent']);
    });

    it('runs concurrent outermost transactions one after the other', async () => {
      const runner = db.createQueryRunner();
      await Promise.allSettled([
        runner.manager.transaction(failing('bad')),
        runner.manager.transaction((manager) => add(manager, 'good')),
      ]);
      await runner.release();
      expect(await names()).toEqual(['good']);
    });

    it.each(['COMMIT', 'dispose'])('commits open savepoints with %s', async (end) => {
      const runner = db.createQueryRunner();
      await runner.startTransaction();
      await runner.startTransaction();
      await add(runner.manager, 'a');
      await (end === 'COMMIT' ? runner.query(end) : runner[Symbol.asyncDispose]());
      await runner.release();
      expect(await names()).toEqual(['a']);
    });

    it.each(['commitTransaction', 'rollbackTransaction'] as const)(
      'lets a callback call %s() and start again',
      async (end) => {
        await db.transaction(async (manager) => {
          await manager.queryRunner?.[end]();
          await manager.queryRunner?.startTransaction();
          await add(manager, 'a');
          await add(db.manager, 'b');
        });
        expect(await names()).toEqual(['a', 'b']);
      },
    );
  });

  describe('in a deadlock', () => {
    /** A child that writes, waits for `resume`, and writes again through a repository. */
    async function blockedChild(resume: Promise<void>): Promise<{ outcome: Promise<unknown> }> {
      const started = gate();
      const child = db.transaction(async (manager) => {
        await add(manager, 'child 1');
        started.open();
        await resume;
        await add(db.manager, 'child 2');
      });
      const outcome = outcomeOf(child);
      await started.opened;
      return { outcome };
    }

    it('times out a statement of the parent and a sibling, and nothing else', async () => {
      const resume = gate();
      await db.transaction(async (manager) => {
        await add(manager, 'parent');
        await blockedChild(resume.opened);
        await expect(briefly(() => add(manager, 'x'))).rejects.toMatchObject(DEADLOCK);
        const sibling = briefly(() => manager.transaction((inner) => add(inner, 'y')));
        await expect(sibling).rejects.toMatchObject(DEADLOCK);
        resume.open();
      });
      expect(await names()).toEqual(['child 1', 'child 2', 'parent']);
    });

    it.each([
      ['commitTransaction', expect.objectContaining({ code: 'TIMEOUT' })],
      ['rollbackTransaction', 'resolved'],
    ] as const)('rolls back a child that waits for %s() of its parent', async (end, expected) => {
      const resume = gate();
      const started = gate();
      const runner = db.createQueryRunner();
      await runner.startTransaction();
      const child = outcomeOf(
        runner.manager.transaction(async (manager) => {
          await add(manager, 'child 1');
          started.open();
          await resume.opened;
          await add(db.manager, 'child 2');
        }),
      );
      await started.opened;
      expect(await outcomeOf(briefly(() => runner[end]()))).toEqual(expected);
      if (runner.isTransactionActive) await runner.rollbackTransaction();
      await runner.release();
      resume.open();
      expect(await child).toMatchObject(ENDED);
      expect(await names()).toEqual([]);
    });

    it('keeps the outermost transaction when a child aborts its wait for a grandchild', async () => {
      const resume = gate();
      const cancel = new AbortController();
      await db.transaction(async (manager) => {
        let grandchild: { outcome: Promise<unknown> } | undefined;
        const child = db.withOptions({ signal: cancel.signal }, () =>
          manager.transaction(async () => {
            grandchild = await blockedChild(resume.opened);
            cancel.abort();
          }),
        );
        await expect(child).rejects.toMatchObject({ driverError: { code: 'ABORTED' } });
        resume.open();
        expect(await grandchild?.outcome).toMatchObject(ENDED);
        await add(manager, 'outermost');
      });
      expect(await names()).toEqual(['outermost']);
    });
  });
});
