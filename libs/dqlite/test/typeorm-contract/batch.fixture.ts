/** The entities of the tests of `batch()`. */
import { EntitySchema } from 'typeorm';

export interface Account {
  id: number;
  balance: number;
  deleted?: Date | null;
  orders?: Order[];
}

export interface Order {
  id: number;
  code: string;
  state: string;
  account?: Account;
}

export const Account = new EntitySchema<Account>({
  name: 'account',
  columns: {
    id: { type: Number, primary: true },
    balance: { type: Number },
    deleted: { type: Date, deleteDate: true },
  },
  relations: { orders: { type: 'one-to-many', target: 'orders', inverseSide: 'account' } },
});

export const Order = new EntitySchema<Order>({
  name: 'orders',
  columns: {
    id: { type: Number, primary: true, generated: true },
    code: { type: String, unique: true },
    state: { type: String, default: 'new' },
  },
  relations: { account: { type: 'many-to-one', target: 'account' } },
});

export const debit = (amount: number, id = 1) => ({
  sql: 'UPDATE account SET balance = balance - $1 WHERE id = $2 AND balance >= $1',
  parameters: [amount, id],
  expectAffected: 1,
});

export const order = (code: string, conflict = 'ABORT') => ({
  sql: `INSERT OR ${conflict} INTO orders (code) VALUES (?)`,
  parameters: [code],
});
