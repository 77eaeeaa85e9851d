/** Data sources on relayed voters, and transactions whose progress a test can await. */
import type { EntityManager } from 'typeorm';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import type { DqliteDataSourceOptions } from '../../src/typeorm/data-source-options.js';
import { clientOf, type RelayedVoter } from './relayed-voters.fixture.js';

/** The data source of one member. Its client is closed after the test. */
export async function dataSourceOn(
  voters: readonly RelayedVoter[],
  options: Omit<DqliteDataSourceOptions, 'engine'> = {},
): Promise<DqliteDataSource> {
  const engine = new DqliteEngine({ client: clientOf(voters, { groupCommit: true }) });
  return new DqliteDataSource({ ...options, engine }).initialize();
}

/** Keeps Raft from committing anything until the returned function is called. */
export function holdReplication(leader: RelayedVoter): () => void {
  for (const relay of leader.links) relay.hold();
  return () => {
    for (const relay of leader.links) relay.release();
  };
}

export interface ObservedCall {
  /** The value of the call, or its error. */
  readonly outcome: Promise<unknown>;
  readonly isSettled: boolean;
}

export function observed(call: Promise<unknown>): ObservedCall {
  const state = { isSettled: false };
  const outcome = call.catch((error: unknown) => error).finally(() => (state.isSettled = true));
  return Object.assign(state, { outcome });
}

/** Runs a transaction, and resolves as soon as its callback has returned or thrown. */
export function afterCallback(
  dataSource: DqliteDataSource,
  work: (manager: EntityManager) => Promise<unknown>,
): Promise<ObservedCall> {
  return new Promise((resolve) => {
    const call = observed(
      dataSource.transaction((manager) => work(manager).finally(() => resolve(call))),
    );
    void call.outcome.then(() => resolve(call));
  });
}

export function insert(value: unknown): (manager: EntityManager) => Promise<unknown> {
  return (manager) => manager.query('INSERT INTO t (a) VALUES (?)', [value]).then(() => value);
}

/** The values of the column `a`, in the order of their insertion. */
export async function values(source: Pick<EntityManager, 'query'>): Promise<unknown[]> {
  const rows = await source.query<{ a: unknown }[]>('SELECT a FROM t ORDER BY rowid');
  return rows.map(({ a }) => a);
}

/** A promise that the test resolves. */
export function signal(): { readonly promise: Promise<void>; resolve(): void } {
  let resolve!: () => void;
  const promise = new Promise<void>((resolved) => (resolve = resolved));
  return { promise, resolve };
}
