import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource } from '@microcluster/dqlite';
import {
  CliCommand,
  ClusterBus,
  ClusterState,
  DATABASE_EPOCH_SQL,
  Health,
  MemberRoute,
  MicroclusterModule,
} from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { Injectable } from '@nestjs/common';
import { EntitySchema } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { inject, Test } from '../index.js';
import { Audit, AUDIT_MIGRATIONS, auditApplication } from './audit.fixture.js';

async function start(features?, providers?, options = {}) {
  const module = await Test.createTestingModule(
    { imports: [auditApplication(features, providers)] },
    { bootstrap: true, ...options },
  ).compile();
  const app = module.createNestApplication();
  onTestFinished(() => app.close());
  await app.init();
  const admin = new Microcluster(app.get(ClusterState).paths.root);
  const sql = (text) => app.get(DqliteDataSource).query(text);
  const backUp = async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'extensions-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await admin.backUp(path.join(directory, 'backup'));
    return path.join(directory, 'backup');
  };
  return { app, admin, sql, backUp };
}

const audit = (version, options = {}) => ({
  name: 'audit',
  migrations: AUDIT_MIGRATIONS.slice(0, version),
  ...options,
});

describe('forFeature', () => {
  it("adds tables and entities without changing the application's schema version", async () => {
    const entity = new EntitySchema({
      name: 'audit',
      columns: { entry: { type: 'text', primary: true } },
    });
    const { app, sql } = await start([
      audit(2, { entities: [entity] }),
      audit(2, { entities: [entity] }),
    ]);
    await app.get(DqliteDataSource).getRepository(entity).insert({ entry: 'a' });
    expect(await sql('SELECT max(version) AS version FROM schemas WHERE type = 1')).toEqual([
      { version: 1 },
    ]);
    await app.get(DqliteDataSource).dropDatabase();
    expect(await sql('SELECT * FROM audit')).toEqual([{ entry: 'a', actor: 'unknown' }]);
  });

  it('creates only the table of releases in an application without features', async () => {
    const { sql } = await start([]);
    expect(
      await sql(
        `SELECT name FROM sqlite_master WHERE name LIKE 'core_feature%' OR name LIKE '%epoch'`,
      ),
    ).toEqual([{ name: 'core_feature_releases' }]);
  });

  it('rejects invalid and conflicting declarations, and names a migration that fails', async () => {
    expect(() =>
      MicroclusterModule.forFeature({ name: 'A b', restore: 'never', tables: [] }),
    ).toThrow(/name: must be.*restore: .*"tables"/);
    await expect(start([audit(1), audit(2)])).rejects.toThrow(
      'declare the feature "audit" differently',
    );
    await expect(
      start([{ name: 'broken', migrations: [(sql) => sql.execute('DROP TABLE missing')] }]),
    ).rejects.toThrow('(feature broken)');
  });
});

describe('a restore', () => {
  it('migrates the tables of an older backup, creates those that it lacks, and advances the epoch', async () => {
    const [old, none, current] = [
      await start([audit(1)]),
      await start([]),
      await start([audit(2)]),
    ];
    await old.sql(`INSERT INTO audit VALUES ('old')`);
    await current.admin.restore(await old.backUp());
    expect(await current.sql('SELECT * FROM audit')).toEqual([{ entry: 'old', actor: 'unknown' }]);
    const epoch = async () => (await current.sql(`SELECT ${DATABASE_EPOCH_SQL} AS epoch`))[0].epoch;
    const before = await epoch();
    await current.admin.restore(await none.backUp());
    expect(await current.sql('SELECT actor FROM audit')).toEqual([]);
    expect(await epoch()).toBeGreaterThanOrEqual(before + 3_600);

    const newer = await current.backUp();
    await expect(old.admin.restore(newer)).rejects.toThrow(
      'has version 2 of the feature "audit", but this release knows only version 1',
    );
    await none.admin.restore(newer);
    expect(await none.sql('SELECT name, version FROM core_feature_schemas')).toEqual([
      { name: 'audit', version: 2 },
    ]);
  });

  it("keeps the cluster's tables, or leaves rows out, if the feature says so", async () => {
    for (const [options, expected] of [
      [{ restore: 'keep' }, [{ entry: 'before' }, { entry: 'after' }]],
      [{ excludeFromBackup: ['AUDIT'] }, []],
    ]) {
      const { sql, admin, backUp } = await start([audit(1, options)]);
      await sql(`INSERT INTO audit VALUES ('before')`);
      const backup = await backUp();
      await sql(`INSERT INTO audit VALUES ('after')`);
      await sql(`INSERT INTO notes VALUES ('after')`);
      await admin.restore(backup);
      expect([await sql('SELECT entry FROM audit'), await sql('SELECT * FROM notes')]).toEqual([
        expected,
        [],
      ]);
    }
  });
});

describe('decorated methods', () => {
  it("serve member routes despite the application's prefix and guard, and only to trusted callers", async () => {
    const { app } = await start(undefined, undefined, {
      configure: (it) => void it.setGlobalPrefix('api'),
    });
    const request = {
      method: 'POST',
      url: '/core/features/audit/entries/a%2Fb?tag=x',
      payload: { n: 1 },
      listener: 'core',
    };
    expect((await inject(app, { ...request, peer: { name: 'n2' } })).json().metadata).toEqual({
      id: 'a/b',
      tag: 'x',
      body: { n: 1 },
      member: 'n2',
    });
    expect((await inject(app, { ...request, peer: 'untrusted' })).statusCode).toBe(403);
    const missing = await inject(app, {
      method: 'POST',
      url: '/core/features/audit/entries/missing',
    });
    expect([missing.statusCode, missing.json().error]).toEqual([404, 'No such entry']);
  });

  it('take part in readiness and in the doctor, where a broken check is a finding', async () => {
    const { app, admin } = await start();
    const library = app.get(Audit);
    library.isReady = false;
    expect((await app.get(Health).ready()).checks.at(-1)).toEqual({
      name: 'audit',
      status: 'failed',
      reason: 'the index is loading',
    });
    expect((await admin.diagnose()).findings).toContainEqual(
      expect.objectContaining({
        severity: 'critical',
        problem: 'n1 is not ready, because its check "audit" fails: the index is loading',
      }),
    );
    const findings = async () =>
      (await admin.diagnose()).findings.filter(({ check }) => check === 'audit');
    library.findings = () => [{ severity: 'warning', problem: 'Full', repair: 'Empty it' }];
    expect(await findings()).toEqual([
      { severity: 'warning', check: 'audit', member: 'n1', problem: 'Full', repair: 'Empty it' },
    ]);
    library.findings = () => Promise.reject(new Error('bug'));
    expect(await findings()).toMatchObject([{ problem: 'The check could not be completed: bug' }]);
  });

  it('are listed and run as commands', async () => {
    const { app } = await start();
    const url = '/core/control/commands';
    const run = (command, payload) =>
      inject(app, { method: 'POST', url: `${url}/audit/${command}`, payload });
    expect((await inject(app, { url })).json().metadata).toEqual([
      {
        name: 'audit',
        description: 'Read the audit log',
        commands: [
          {
            usage: 'show <id> [field]',
            description: 'Show an entry',
            columns: ['id'],
            scope: 'commands',
            read_only: false,
          },
        ],
      },
    ]);
    const call = { args: ['7'], options: { all: true } };
    expect((await run('show', call)).json().metadata).toEqual({ rows: [call] });
    expect((await run('show', { args: [] })).json().error).toBe(
      'Wrong number of arguments; use: audit show <id> [field]',
    );
    expect((await run('hide', {})).statusCode).toBe(404);
  });

  it('are rejected if they are invalid', async () => {
    expect(() => MemberRoute('GET', '../1.0')).toThrow('use a path such as audit/entries/{id}');
    @Injectable()
    class Ungrouped {
      @CliCommand('list', { description: '' })
      list() {}
    }
    await expect(start([], [Ungrouped])).rejects.toThrow('add @CliGroup() to the class');
  });
});

describe('the bus', () => {
  it('delivers a copy to this member after emit() has returned, even before the bootstrap', async () => {
    const errors = [];
    const { app } = await start(undefined, undefined, {
      bootstrap: false,
      logger: { log() {}, warn() {}, error: (line) => errors.push(line) },
    });
    const [bus, { received }] = [app.get(ClusterBus), app.get(Audit)];
    bus.on('audit.entry', () => Promise.reject(new Error('bug')));
    const data = {
      at: new Date(5),
      bytes: Buffer.from('a'),
      url: new URL('http://a/'),
      absent: undefined,
    };
    bus.emit('audit.entry', 'not for this member', { to: 'others' });
    bus.emit('audit.entry', data);
    expect(received).toEqual([]);
    await expect
      .poll(() => received.map(([, got]) => got))
      .toStrictEqual([{ at: data.at, bytes: data.bytes, url: 'http://a/' }]);
    expect(errors).toMatchObject([
      { event: 'cluster-message-listener-failed', topic: 'audit.entry' },
    ]);
  });

  it('rejects what it cannot deliver', async () => {
    const bus = (await start()).app.get(ClusterBus);
    const circular = [];
    circular.push(circular);
    for (const data of [circular, 1n, { f() {} }, new Map(), JSON.parse('{"__proto__":1}')]) {
      expect(() => bus.emit('a', data)).toThrow('The message "a" cannot be sent: it');
    }
    expect(() => bus.emit('a', Buffer.alloc(4 * 1024 * 1024))).toThrow(RangeError);
    expect(() => bus.emit('gap')).toThrow('reserved');
    expect(() => bus.emit('')).toThrow('1 to 200 characters');
    expect(() => bus.emit('a', 1, { to: 'n2' })).toThrow('{ member: NAME }');
  });
});
