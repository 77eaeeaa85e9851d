/** An application with a watched table `devices`, and an unwatched table `log`. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState, expand, type SchemaUpdate } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { TestCluster } from '@microcluster/testing';
import { Inject, Injectable, type Provider } from '@nestjs/common';
import { EntitySchema } from 'typeorm';
import { onTestFinished, vi } from 'vitest';
import { JobQueue } from '../queue/index.js';
import { appModule, of, startMember } from '../services.fixture.js';
import { ChangeFeed, ClusterChangesModule, Reconcile, watchTable } from './index.js';

export const Device = new EntitySchema({
  name: 'Device',
  tableName: 'devices',
  columns: {
    id: { type: Number, primary: true },
    firmware: { type: 'text', nullable: true },
    status: { type: 'text', nullable: true },
  },
});

export const statements =
  (...list: string[]) =>
  async (sql) => {
    for (const statement of list) await sql.execute(statement);
  };

export const CREATE_DEVICES = statements(
  'CREATE TABLE devices (id INTEGER PRIMARY KEY, firmware TEXT COLLATE NOCASE UNIQUE, status TEXT)',
  'CREATE TABLE log (entry TEXT)',
);

/** One statement that inserts the devices from `first` to `last`. */
export const insertDevices = (first: number, last: number) =>
  `WITH RECURSIVE n (id) AS (SELECT ${first} UNION ALL SELECT id + 1 FROM n WHERE id < ${last})
    INSERT INTO devices (id) SELECT id FROM n`;

/** A provider whose method `run` has `decorator`. It gets the decorator's argument and its instance, with `db` and `cluster`. */
export function provider(decorator, run, name = 'Handler') {
  class Handler {
    @decorator
    run(context) {
      return run(context, this);
    }
  }
  Object.defineProperty(Handler, 'name', { value: name });
  Inject(DqliteDataSource)(Handler.prototype, 'db');
  Inject(ClusterState)(Handler.prototype, 'cluster');
  Injectable()(Handler);
  return Handler;
}

/** The arguments of `appModule()`. */
export function release({
  providers = [] as Provider[],
  imports = [ClusterChangesModule.forRoot()],
  watched = {},
  later = [] as SchemaUpdate[],
  ...daemon
} = {}) {
  const migrations = [CREATE_DEVICES, expand(watchTable('devices', watched)), ...later];
  return [
    { imports, providers },
    { entities: [Device], migrations, ...daemon },
  ] as const;
}

export function start(options = {}) {
  const [metadata, daemon] = release(options);
  return startMember(metadata, {}, daemon);
}

/** Starts a cluster whose members can be restarted with another release. */
export async function startReleases(first, options = {}) {
  let current = first;
  const cluster = await TestCluster.create(() => appModule(...release(current)), options);
  onTestFinished(() => cluster.close());
  const restart = async (number: number, next, whileStopped = () => undefined) => {
    current = next;
    await cluster.stop(number);
    await whileStopped();
    await cluster.start(number);
    return of(cluster.member(number));
  };
  return { cluster, restart, first: of(cluster.member(1)) };
}

/** @returns a function that resolves with the next batch */
export function watch({ get }, options = {}, entity = Device) {
  const iterator = get(ChangeFeed).watch(entity, options);
  onTestFinished(() => void iterator.return());
  return async () => (await iterator.next()).value;
}

export const currentCursor = async (member) => (await watch(member)()).cursor;
export const ids = ({ keys }) => keys?.map(({ id }) => id) ?? 'reset';

export const NAME = 'reconcile:devices:Handler.run';

/** Starts a member whose reconciler records each key, and then calls `handle`. */
export async function reconciling(
  handle = (_request, _instance) => undefined,
  options = {},
  { providers = [], ...application } = {},
) {
  const seen = [];
  const handler = provider(Reconcile(Device, options), (request, instance) => {
    seen.push(request.key.id);
    return handle(request, instance);
  });
  const member = await start({ providers: [handler, ...providers], ...application });
  const untilIdle = () => member.get(ChangeFeed).waitForReconcilers(Device, { timeoutMs: 60_000 });
  return Object.assign(member, { seen, queue: member.get(JobQueue), untilIdle });
}

/** The migrations of an application that has devices before it watches them. */
export const withDevices = (count) => ({
  migrations: [CREATE_DEVICES, statements(insertDevices(1, count)), watchTable('devices')],
});

/** Moves the services' monotonic clock forward, until the test finishes. */
export function advanceClock(ms) {
  const now = vi.mocked(performance.now).getMockImplementation?.() ?? performance.now;
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms);
  onTestFinished(() => spy.mockRestore());
}
