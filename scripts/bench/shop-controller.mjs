/** The entities and the controller of a shop. They run unchanged on the framework and on PostgreSQL. */
import { Controller, Get, Inject, Post } from '@nestjs/common';
import { DataSource, EntitySchema } from 'typeorm';

const CUSTOMERS = 1_000;
const OPENING_BALANCE = 1_000_000;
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

export class ShopController {
  /** @param {DataSource} dataSource */
  constructor(dataSource) {
    this.dataSource = dataSource;
    this.customers = dataSource.getRepository(Customer);
    this.purchases = dataSource.getRepository(Purchase);
  }

  read() {
    return this.purchases.findOneOrFail({
      where: { id: randomId() },
      relations: { customer: true },
    });
  }

  async rename() {
    const customer = await this.customers.findOneByOrFail({ id: randomId() });
    customer.name = `customer ${Math.random()}`;
    return this.customers.save(customer);
  }

  buy() {
    return this.dataSource.transaction(async (manager) => {
      const customer = await manager.findOneByOrFail(Customer, { id: randomId() });
      await manager.decrement(Customer, { id: customer.id }, 'balance', PRICE);
      return manager.save(manager.create(Purchase, { customer, amount: PRICE }));
    });
  }

  /** Only the framework's data source has `withOptions()`. */
  buyUnshared() {
    return this.dataSource.withOptions({ sharedCommit: false }, () => this.buy());
  }
}

// Applies the decorators without a compiler.
Controller('shop')(ShopController);
Inject(DataSource)(ShopController, undefined, 0);
for (const [method, route] of Object.entries({
  read: Get('read'),
  rename: Post('rename'),
  buy: Post('buy'),
  buyUnshared: Post('buy-unshared'),
})) {
  const { prototype } = ShopController;
  route(prototype, method, Object.getOwnPropertyDescriptor(prototype, method));
}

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
