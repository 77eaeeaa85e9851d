/** The entities and the controllers of a shop, on the framework and on PostgreSQL. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Controller, Get, Inject, Post, Query } from '@nestjs/common';
import { InjectDataSource } from '@nestjs/typeorm';
import { DataSource, EntitySchema } from 'typeorm';

const CUSTOMERS = 10_000;
const OPENING_BALANCE = 100_000_000;
const PRICE = 5;

class Customer {}
class Purchase {}

const primaryKey = { type: 'integer', primary: true, generated: true };
export const entities = [
  new EntitySchema({
    name: 'Customer',
    target: Customer,
    columns: { id: primaryKey, name: { type: 'text' }, balance: { type: 'integer' } },
  }),
  new EntitySchema({
    name: 'Purchase',
    target: Purchase,
    columns: { id: primaryKey, amount: { type: 'integer' } },
    relations: { customer: { type: 'many-to-one', target: 'Customer' } },
  }),
];

export class CreateShop1700000000000 {
  async up(runner) {
    const id = `id ${runner.dataSource.options.type === 'postgres' ? 'SERIAL' : 'INTEGER'} PRIMARY KEY`;
    await runner.query(
      `CREATE TABLE customer (${id}, name TEXT NOT NULL, balance INTEGER NOT NULL)`,
    );
    await runner.query(
      `CREATE TABLE purchase (${id}, "customerId" INTEGER REFERENCES customer (id), amount INTEGER NOT NULL)`,
    );
    await runner.query('CREATE INDEX purchase_customer ON purchase ("customerId")');
  }

  async down(runner) {
    await runner.query('DROP TABLE purchase');
    await runner.query('DROP TABLE customer');
  }
}

/** Every customer starts with one purchase, so this is a valid id in both tables. */
const randomId = () => 1 + Math.floor(Math.random() * CUSTOMERS);

function findPurchase(purchases) {
  return purchases.findOneOrFail({ where: { id: randomId() }, relations: { customer: true } });
}

/** Rejects a purchase that the customer cannot pay. The wait stands for a call to another service. */
async function approve(customer, waitMs) {
  if (customer.balance < PRICE) throw new Error('The balance is too low');
  if (waitMs !== undefined) await sleep(Number(waitMs));
}

/** A purchase without a read. The debit changes no row unless the balance suffices. */
function purchaseStatements(manager) {
  const id = randomId();
  return {
    debit: manager
      .createQueryBuilder()
      .update(Customer)
      .set({ balance: () => 'balance - :price' })
      .where('id = :id AND balance >= :price', { id, price: PRICE }),
    insert: manager
      .createQueryBuilder()
      .insert()
      .into(Purchase)
      .values({ customer: { id }, amount: PRICE }),
  };
}

/** The routes that run unchanged on both databases. */
class ShopController {
  /** @param {DataSource} dataSource */
  constructor(dataSource) {
    this.dataSource = dataSource;
    this.customers = dataSource.getRepository(Customer);
    this.purchases = dataSource.getRepository(Purchase);
  }

  read() {
    return findPurchase(this.purchases);
  }

  async rename() {
    const customer = await this.customers.findOneByOrFail({ id: randomId() });
    customer.name = `customer ${Math.random()}`;
    return this.customers.save(customer);
  }

  buy({ id = randomId(), waitMs }) {
    return this.dataSource.transaction(async (manager) => {
      const customer = await manager.findOneOrFail(Customer, {
        where: { id: Number(id) },
        lock: { mode: 'pessimistic_write' },
      });
      await approve(customer, waitMs);
      await manager.decrement(Customer, { id: customer.id }, 'balance', PRICE);
      return manager.save(manager.create(Purchase, { customer, amount: PRICE }));
    });
  }
}

export class ClusterShopController extends ShopController {
  async buyBatch() {
    const { debit, insert } = purchaseStatements(this.dataSource.manager);
    const [, inserted] = await this.dataSource.batch([{ query: debit, expectAffected: 1 }, insert]);
    return inserted.identifiers[0];
  }

  buyUnshared(query) {
    return this.dataSource.withOptions({ sharedCommit: false }, () => this.buy(query));
  }

  buyOptimistic({ id = randomId(), waitMs }) {
    return this.dataSource.optimisticTransaction(async (manager, writes) => {
      const customer = await manager.findOneByOrFail(Customer, { id: Number(id) });
      await approve(customer, waitMs);
      const balance = customer.balance - PRICE;
      const purchase = manager.create(Purchase, { customer, amount: PRICE });
      writes.add(
        manager.createQueryBuilder().update(Customer).set({ balance }).where({ id: customer.id }),
      );
      writes.add(manager.createQueryBuilder().insert().into(Purchase).values(purchase));
      return purchase;
    });
  }
}

export class PostgresShopController extends ShopController {
  /**
   * @param {DataSource} primary
   * @param {DataSource} local the server on this machine
   */
  constructor(primary, local) {
    super(primary);
    this.localPurchases = local.getRepository(Purchase);
  }

  /** Unlike a local read, this can miss a write that the same process has made. */
  readStandby() {
    return findPurchase(this.localPurchases);
  }

  buyBatch() {
    return this.dataSource.transaction(async (manager) => {
      const { debit, insert } = purchaseStatements(manager);
      if ((await debit.execute()).affected !== 1) throw new Error('The balance is too low');
      return (await insert.execute()).identifiers[0];
    });
  }

  async buyInOneStatement() {
    const [purchase] = await this.dataSource.query(
      `WITH debited AS (UPDATE customer SET balance = balance - $2 WHERE id = $1 AND balance >= $2 RETURNING id)
       INSERT INTO purchase ("customerId", amount) SELECT id, $2 FROM debited RETURNING id`,
      [randomId(), PRICE],
    );
    if (purchase === undefined) throw new Error('The balance is too low');
    return purchase;
  }
}

/** Applies the decorators without a compiler. */
function decorate(controller, routes) {
  const { prototype } = controller;
  Controller('shop')(controller);
  for (const [method, route] of Object.entries(routes)) {
    route(prototype, method, Object.getOwnPropertyDescriptor(prototype, method));
  }
}

Inject(DataSource)(ShopController, undefined, 0);
InjectDataSource('local')(PostgresShopController, undefined, 1);
Query()(ShopController.prototype, 'buy', 0);
Query()(ClusterShopController.prototype, 'buyUnshared', 0);
Query()(ClusterShopController.prototype, 'buyOptimistic', 0);
decorate(ShopController, { read: Get('read'), rename: Post('rename'), buy: Post('buy') });
decorate(ClusterShopController, {
  buyBatch: Post('buy-batch'),
  buyUnshared: Post('buy-unshared'),
  buyOptimistic: Post('buy-optimistic'),
});
decorate(PostgresShopController, {
  readStandby: Get('read-standby'),
  buyBatch: Post('buy-batch'),
  buyInOneStatement: Post('buy-in-one-statement'),
});

/** @param {DataSource} dataSource */
export async function fill(dataSource) {
  const ids = Array.from({ length: CUSTOMERS }, (_, at) => at + 1);
  const customers = ids.map((id) => ({ name: `customer ${id}`, balance: OPENING_BALANCE }));
  const purchases = ids.map((id) => ({ customer: { id }, amount: PRICE }));
  await dataSource.manager.insert(Customer, customers);
  await dataSource.manager.insert(Purchase, purchases);
  // Autovacuum would have given the query planner these statistics for tables that have grown over time.
  if (dataSource.options.type === 'postgres') await dataSource.query('ANALYZE');
}

/**
 * @param {DataSource} dataSource
 * @returns {Promise<import('./shop-invariant.mjs').Totals>}
 */
export async function totalsOf({ manager }) {
  return {
    balances: await manager.sum(Customer, 'balance'),
    amounts: await manager.sum(Purchase, 'amount'),
    purchases: await manager.count(Purchase),
  };
}
