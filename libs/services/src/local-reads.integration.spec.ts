/** An application that reads locally, with its public server and the services, on three members. */
import { AsyncResource } from 'node:async_hooks';
import { DqliteDataSource } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  ClusterState,
  Consistency,
  CoreApi,
  Health,
  ProxyTarget,
  ServeUnix,
} from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { Controller, Get, Param, Post, StreamableFile, UseGuards } from '@nestjs/common';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { EntitySchema } from 'typeorm';
import { expect, it, onTestFinished } from 'vitest';
import { ClusterFilesModule, FileStore } from './files/index.js';
import { ClusterLocksModule, Locks } from './locks/index.js';
import { ClusterQueueModule, JobQueue } from './queue/index.js';
import { appModule, captureLog, of, startMember } from './services.fixture.js';
import { ClusterThrottlerModule, ClusterThrottlerStorage } from './throttler/index.js';

const LOCAL = { consistency: 'local', maxStalenessMs: Infinity } as const;
const Log = new EntitySchema({
  name: 'log',
  columns: { id: { type: Number, primary: true }, entry: { type: 'text', nullable: true } },
});

const read = async ({ manager }) => (await manager.findOneBy(Log, { id: 1 }))?.entry;
const write = ({ manager }, entry) => manager.save(Log, { id: 1, entry });

@Controller()
@UseGuards(ThrottlerGuard)
@Consistency('local', { maxStalenessMs: Infinity })
class PublicController {
  constructor(private readonly db: DqliteDataSource) {}

  @Get('find') find() {
    return read(this.db);
  }

  @Get('sql') async sql() {
    return (await this.db.query('SELECT * FROM log'))[0].entry;
  }

  @Get('transaction') transaction() {
    return this.db.readTransaction((manager) => read({ manager }));
  }

  @Get('stream') async stream() {
    const rows = await this.db.createQueryBuilder(Log, 'log').stream();
    return new StreamableFile(rows.map((row) => row.log_entry));
  }

  @Get('runner') async runner() {
    const runner = this.db.createQueryRunner();
    await runner.connect();
    return read(runner).finally(() => runner.release());
  }

  @Get('recent') @Consistency('local', { maxStalenessMs: 100 }) recent() {
    return read(this.db);
  }

  @Get('leader') @Consistency('leader') leader() {
    return read(this.db);
  }

  @Get('write') write() {
    return this.db.transaction(() => write(this.db, 'written'));
  }
}

@CoreApi()
@ServeUnix()
@Controller('1.0/log')
class ForwardedController {
  constructor(private readonly db: DqliteDataSource) {}

  @Post(':entry') @ProxyTarget() write(@Param('entry') entry: string) {
    return write(this.db, entry);
  }
}

async function start(daemon = {}) {
  captureLog();
  const addresses = [await freeAddress(), await freeAddress(), await freeAddress()];
  const imports = [
    ClusterFilesModule.forRoot(),
    ClusterLocksModule.forRoot(),
    ClusterQueueModule.forRoot(),
    ClusterThrottlerModule.forRoot(),
    ThrottlerModule.forRootAsync({
      inject: [ClusterThrottlerStorage],
      useFactory: (storage) => ({ throttlers: [{ ttl: 1_000, limit: 100_000 }], storage }),
    }),
  ];
  const cluster = await TestCluster.create(
    appModule(
      { imports, controllers: [PublicController, ForwardedController] },
      { entities: [Log], servers: { web: { public: true, tls: false } }, ...daemon },
    ),
    {
      network: true,
      daemon: ({ number }) => ({
        servers: { web: { serverConfig: { address: addresses[number - 1] } } },
      }),
    },
  );
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  /** The body of a successful response, or else the status. */
  async function get({ number }, route) {
    const response = await fetch(`http://${addresses[number - 1]}/${route}`);
    const body = await response.text();
    return response.ok ? body : response.status;
  }
  return { cluster, leader, followers: cluster.members.filter((member) => member !== leader), get };
}

async function counters(member) {
  const text = await of(member).metrics();
  return ['reads', 'read_fallbacks'].map((name) =>
    Number(new RegExp(`^microcluster_local_${name}_total\\S* (\\d+)`, 'm').exec(text)[1]),
  );
}

it.each(['partitioned', 'killed'])(
  'serves local routes while the other members are %s, and other requests wait',
  async (fault) => {
    const { cluster, leader, followers, get } = await start({
      poolSize: 1,
      timeouts: { statement: 4_000 },
    });
    await write(of(leader).db, 'a');
    for (const member of cluster.members) {
      await of(member).db.withOptions({ ...LOCAL, maxStalenessMs: 0 }, () =>
        of(member).sql('SELECT 1'),
      );
      // Requests for the leader queue up behind this runner until they time out.
      await of(member).db.createQueryRunner().connect();
    }
    if (fault === 'partitioned') cluster.partition([1], [2], [3]);
    else await Promise.all([leader, followers[0]].map(({ number }) => cluster.kill(number)));

    async function expectLocalRoutes(member) {
      for (const route of ['find', 'sql', 'transaction', 'stream', 'runner']) {
        expect(await get(member, route), `${route} on ${member.name}`).toBe('a');
      }
    }
    const running = cluster.members.filter(({ state }) => state === 'running');
    await Promise.all(
      running.map(async (member) => {
        const uncommitted = get(member, 'write');
        await expectLocalRoutes(member);
        await expect
          .poll(() => member.get(Health).ready(), { timeout: 30_000 })
          .toMatchObject({ status: 'failed' });
        expect(await uncommitted).toBeGreaterThanOrEqual(500);

        const waiting = ['leader', 'recent', 'write'].flatMap((route) =>
          Array.from({ length: 25 }, () => get(member, route)),
        );
        await expectLocalRoutes(member);
        expect(new Set(await Promise.all(waiting))).toEqual(new Set([503]));
        await expectLocalRoutes(member);
        expect(member.get(Health).live().status).toBe('ok');
        expect(await counters(member)).not.toContain(0);
      }),
    );
  },
);

it('keeps the framework and the services on the leader', async () => {
  const {
    leader,
    followers: [member],
  } = await start({ typeorm: LOCAL });
  const { db, admin, backUp, findings } = of(member);
  await db.withOptions(LOCAL, async () => {
    const { id } = await leader.get(JobQueue).add('work', 1);
    expect(await member.get(JobQueue).get(id)).toMatchObject({ id });
    await leader.get(FileStore).put('a', Buffer.from('a'));
    await (await member.get(FileStore).get('a')).stream.toArray();
    await member.get(Locks).withLock('lock', () => write(db, 'a'));
    await member.get(ClusterState).allMembersHaveExtension('none');
    await member.get(Health).ready();
    expect((await member.inject({ method: 'GET', url: '/core/1.0/cluster' })).statusCode).toBe(200);
    await Promise.all([backUp(), findings(), admin().sql('SELECT * FROM log')]);
  });
  expect(await counters(member)).toEqual([0, 0]);

  expect(await read(db)).toBe('a');
  expect(await counters(member)).not.toEqual([0, 0]);
});

it('lets the services join a local read transaction', async () => {
  const {
    leader,
    followers: [member],
  } = await start({ typeorm: LOCAL });
  const { db } = of(member);
  const [files, queue] = [member.get(FileStore), member.get(JobQueue)];
  await files.put('early', Buffer.from('a'));
  const addLate = AsyncResource.bind(() => leader.get(FileStore).put('late', Buffer.from('b')));
  await db.readTransaction(async () => {
    expect(await files.list()).toMatchObject([{ key: 'early' }]);
    await addLate();
    expect(await files.list()).toMatchObject([{ key: 'early' }]);

    await expect(files.delete('early')).rejects.toThrow('read-only');
    await expect(queue.add('work', 1)).rejects.toThrow('read-only');
    const locking = member.get(Locks).withLock('lock', () => undefined);
    await expect(locking).rejects.toMatchObject({ code: 'MISUSE' });
  });
  expect(await counters(member)).not.toEqual([0, 0]);
});

it('reads what it has acknowledged or waited for, even if another member wrote it', async () => {
  const {
    cluster,
    leader,
    followers: [member],
  } = await start({ typeorm: LOCAL });
  const { db } = of(member);
  const backup = await of(leader).backUp();
  for (let round = 0; round < 10; round += 1) {
    await member.client.request('POST', `/1.0/log/forwarded?target=${leader.name}`);
    expect(await read(db)).toBe('forwarded');

    // Compared with the stale copy, this save() would have nothing to do.
    await write(of(leader).db, 'other');
    await write(db, 'forwarded');
    expect(await read(db)).toBe('forwarded');
    expect(await db.transaction(() => read(db))).toBe('forwarded');

    // This one has nothing to do.
    await write(of(leader).db, 'same');
    await write(db, 'same');
    expect(await read(db)).toBe('same');
  }

  await cluster.kill(member.number);
  await write(of(leader).db, 'missed');
  await cluster.start(member.number);
  expect(await read(of(member).db)).toBe('missed');

  await of(member).admin().restore(backup);
  expect(await read(of(member).db)).toBeUndefined();
});

it('accepts the options on the embedded engine', async () => {
  const { db } = await startMember({}, {}, { entities: [Log], typeorm: LOCAL });
  await write(db, 'a');
  expect(await read(db)).toBe('a');
});

it.each([{ consistency: 'stale' }, { maxStalenessMs: '5s' }])(
  'rejects %o at startup',
  async (typeorm) => {
    const [name] = Object.keys(typeorm);
    await expect(startMember({}, {}, { typeorm })).rejects.toThrow(`typeorm.${name}`);
    expect(() => Consistency(typeorm.consistency ?? 'local', typeorm)).toThrow(`Invalid ${name}`);
  },
);
