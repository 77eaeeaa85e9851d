/** An application with all services and the console, whose background loops run fast. */
import { pace, rounds } from './fast-loops.mjs';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { writeHeapSnapshot } from 'node:v8';
import { Body, Controller, Inject, Module, Post } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { Interval } from '@nestjs/schedule';
import { ConsoleModule } from '@microcluster/console';
import { DqliteDataSource } from '@microcluster/dqlite';
import { CoreApi, MicroclusterModule, runDaemon, ServeUnix } from '@microcluster/nest';
import { ClusterCacheModule, ClusterCacheStore } from '@microcluster/services/cache';
import {
  ChangeFeed,
  ClusterChangesModule,
  OnChange,
  Reconcile,
  watchTable,
} from '@microcluster/services/changes';
import { ClusterFilesModule, FileStore } from '@microcluster/services/files';
import { ClusterLocksModule, Locks, Singleton } from '@microcluster/services/locks';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';
import { ClusterScheduleModule, OncePerCluster } from '@microcluster/services/schedule';
import { EntitySchema } from 'typeorm';
import { decorate } from '../faults/cluster/common.mjs';

const Row = new EntitySchema({
  name: 'watched',
  columns: { id: { type: Number, primary: true }, value: { type: Number } },
});
/** Stands for the signals that an application keeps for as long as it runs. */
const { signal } = new AbortController();

class Work {
  tick() {}
  job() {}
  reconcile() {}
  changed() {}
  async single(held) {
    await once(held.signal, 'abort');
  }
}
decorate(Work, 'tick', Interval(200), OncePerCluster());
decorate(Work, 'job', JobHandler('job'));
decorate(Work, 'reconcile', Reconcile(Row, { resyncMs: 1_000 }));
decorate(Work, 'changed', OnChange(Row));
decorate(Work, 'single', Singleton());

class SoakController {
  constructor(dataSource, queue, locks, files, cache, feed, discovery) {
    Object.assign(this, { dataSource, queue, locks, files, cache, feed });
    const provider = (name) =>
      discovery.getProviders().find(({ instance }) => instance?.constructor?.name === name)
        .instance;
    // These two skip their work until a time has passed on the monotonic clock.
    const expire = () => {
      provider('ClockWatch').intervalMs = 0;
      provider('ClusterStatus').invalidate();
      setTimeout(expire, 10 * pace.pauseMs).unref();
    };
    setTimeout(expire, 10 * pace.pauseMs).unref();
  }

  /** Uses each service once. The key differs in each call, so that a map of old keys would grow. */
  async use({ key }) {
    const { dataSource, queue, locks, files, cache, feed } = this;
    await dataSource.withOptions({ signal }, () =>
      dataSource.withOptions({ signal: new AbortController().signal, consistency: 'local' }, () =>
        dataSource.manager.upsert(Row, { id: 1, value: randomInt(2 ** 32) }, ['id']),
      ),
    );
    for await (const _ of feed.watch(Row, { signal })) break;
    await queue.waitFor((await queue.add('job', {})).id, { signal });
    await locks.withLock(key, { signal }, () => files.put(key, Buffer.from(key)));
    await (await files.get(key)).stream.toArray();
    await files.delete(key);
    await cache.set(key, key);
    await cache.delete(key);
    return null;
  }

  rounds({ pauseMs }) {
    pace.pauseMs = pauseMs;
    return rounds;
  }

  snapshot({ file }) {
    return writeHeapSnapshot(file);
  }
}
const needed = [
  DqliteDataSource,
  JobQueue,
  Locks,
  FileStore,
  ClusterCacheStore,
  ChangeFeed,
  DiscoveryService,
];
for (const [index, type] of needed.entries()) Inject(type)(SoakController, undefined, index);
for (const name of ['use', 'rounds', 'snapshot']) {
  Body()(SoakController.prototype, name, 0);
  decorate(SoakController, name, Post(name));
}
for (const decorator of [Controller('1.0/soak'), CoreApi(), ServeUnix()]) decorator(SoakController);

class SoakModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Row],
      migrations: [
        (sql) => sql.execute('CREATE TABLE watched (id INTEGER PRIMARY KEY, value INTEGER)'),
        watchTable('watched'),
      ],
      backups: { directory: process.env['SOAK_BACKUPS'], intervalMs: 3_600_000, keep: 1 },
      servers: { soak: { coreApi: true, serveUnix: true, resources: [SoakController] } },
    }),
    ConsoleModule.forRoot({}),
    ...[ClusterCacheModule, ClusterChangesModule, ClusterFilesModule].map((it) => it.forRoot()),
    ...[ClusterLocksModule, ClusterQueueModule, ClusterScheduleModule].map((it) => it.forRoot()),
    DiscoveryModule,
  ],
  controllers: [SoakController],
  providers: [Work],
})(SoakModule);

await runDaemon(SoakModule, { flags: true });
