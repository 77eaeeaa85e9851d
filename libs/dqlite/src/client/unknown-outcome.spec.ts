/** Whatever interrupts a commit, the caller gets its result or `OUTCOME_UNKNOWN`, never an error that says that nothing happened. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DqliteEngine } from '../engine/dqlite-engine.js';
import { DqliteDataSource } from '../typeorm/data-source.js';
import type { DqliteClient } from './index.js';
import { lossyLink, type LossyLink } from './lossy-link.fixture.js';
import { startCluster, type TestCluster } from './node.fixture.js';

const INSERT = 'INSERT INTO t (k) VALUES (?)';
const READ = { sql: 'SELECT 1', parameters: [] };

type Options = { readonly idempotent: boolean; readonly signal: AbortSignal };
type Write = (client: DqliteClient, key: string, options: Options) => Promise<unknown>;

const WRITES: Readonly<Record<string, Write>> = {
  'a sequence': (client, key, options) =>
    client.batch([{ sql: INSERT, parameters: [key] }, READ], { ...options, asOneWrite: true }),
  'a transaction': (client, key, options) =>
    client.transaction((lease) => lease.exec(INSERT, [key]), options),
  'a transaction of TypeORM': async (client, key, options) => {
    const dataSource = new DqliteDataSource({ engine: new DqliteEngine({ client }) });
    await dataSource.initialize();
    await dataSource.retryableTransaction((manager) => manager.query(INSERT, [key]), options);
  },
};

interface Scene {
  readonly client: DqliteClient;
  readonly cancel: AbortController;
}

let cluster: TestCluster;
let link: LossyLink;

const INTERRUPTIONS: Readonly<Record<string, (scene: Scene) => unknown>> = {
  'an abort': ({ cancel }) => cancel.abort(),
  'a lost connection': () => link.disconnect(),
  'closing the client': ({ client }) => {
    link.disconnect();
    return client.close();
  },
};

beforeAll(async () => {
  cluster = await startCluster(1);
  link = await lossyLink();
  await cluster.client().exec('CREATE TABLE t (k UNIQUE)');
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await link[Symbol.asyncDispose]();
});

describe.each(Object.entries(WRITES))('%s that has been committed', (name, write) => {
  // The retry of an idempotent write fails too: it is aborted, finds the client closed, or violates the constraint.
  describe.each([false, true])('with idempotent: %s', (idempotent) => {
    it.each(Object.entries(INTERRUPTIONS))(
      'has an unknown outcome after %s',
      async (how, interrupt) => {
        const key = `${name} ${idempotent} ${how}`;
        const client = cluster.client({ dial: link.dial });
        const cancel = new AbortController();
        const committed = link.hold();
        const writing = write(client, key, { signal: cancel.signal, idempotent });
        const failure = writing.catch((error: unknown) => error);
        await committed;

        await interrupt({ client, cancel });

        expect(await failure).toMatchObject({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' });
        const stored = await cluster.client().query('SELECT k FROM t WHERE k = ?', [key]);
        expect(stored.rows).toEqual([[key]]);
      },
    );
  });
});
