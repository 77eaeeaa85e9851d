/**
 * A real daemon on the embedded engine. The engine is selected explicitly, is recorded, never changes silently and
 * supports no peers.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { Daemon } from '../support/daemon.js';
import { runProgram } from '../support/programs.js';

describe('a member with the sqlite engine', () => {
  let cluster: DaemonCluster;
  let member: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(1, { engine: 'sqlite' });
    member = cluster.member(1);
  });
  afterAll(() => cluster.close());

  it('is a cluster of one voter', async () => {
    await cluster.settled();
    const rows = await cluster.table();
    expect(rows).toEqual([{ name: 'c1', role: 'voter', status: 'ONLINE' }]);
  });

  it('keeps its data across a restart', async () => {
    const created = await member.request('POST', '/1.0/items', { name: 'kept' });
    expect(created.status, created.error).toBe(200);
    expect(await member.stop()).toEqual({ code: 0, signal: null });
    await member.start();
    const { metadata } = await member.request('GET', '/1.0/items');
    expect(metadata).toEqual([{ id: 1, name: 'kept' }]);
  });

  // The setup installs sqlite3 behind a symlink, as pnpm does. It must still resolve after the stale socket is removed.
  it('keeps its data across SIGKILL', async () => {
    const created = await member.request('POST', '/1.0/items', { name: 'kept too' });
    expect(created.status, created.error).toBe(200);
    await member.kill();
    await member.start();
    const { text } = await member.request('GET', '/1.0/items');
    expect(text).toContain('kept too');
  });

  it('explains that it cannot issue a join token', async () => {
    const rejected = await member.request('POST', '/core/control/tokens', { name: 'c2' });
    expect([rejected.status, rejected.error]).toEqual([
      400,
      'This member uses the embedded sqlite engine, which has no peers; start it with engine "dqlite" first',
    ]);
    const command = await member.tryControl('tokens', 'add', 'c2');
    expect([command.code, command.out]).toEqual([1, '']);
    expect(command.err).toContain('embedded sqlite engine');
  });

  it('explains that it cannot transfer leadership', async () => {
    const { status, error } = await member.request('POST', '/core/1.0/leader');
    expect([status, error]).toEqual([400, expect.stringContaining('embedded sqlite engine')]);
  });

  it('explains that it cannot compact the database', async () => {
    const { status, error } = await member.request('POST', '/core/1.0/database/compact');
    expect([status, error]).toEqual([409, expect.stringContaining('embedded engine')]);
  });

  it('rejects an unknown engine', async () => {
    const rejected = await runProgram('microd', ['--state-dir', `${member.stateDir}-other`], {
      ...process.env,
      MICROCLUSTER_ENGINE: 'postgres',
    });
    expect(rejected.code).toBe(1);
    expect(rejected.err).toContain('MICROCLUSTER_ENGINE is "postgres"; set it to dqlite or sqlite');
  });

  it('exits with 0 after a shutdown request', async () => {
    await member.control('shutdown');
    expect(await member.exit()).toEqual({ code: 0, signal: null });
  });

  it('migrates its data when restarted on dqlite, and then accepts peers', async () => {
    const { name, address, stateDir, logFile } = member;
    const moved = new Daemon({ name, address, stateDir, logFile, engine: 'dqlite' });
    await using others = await DaemonCluster.prepare(1);
    const joiner = new Daemon({ ...others.member(1), name: 'c2', engine: 'dqlite' });
    try {
      await Promise.all([moved.start(), joiner.start()]);
      await cluster.join(joiner, moved);
      const { text } = await joiner.request('GET', '/1.0/items');
      expect(text).toContain('kept too');
      const created = await joiner.request('POST', '/1.0/items', { name: 'from the second' });
      expect(created.status, created.error).toBe(200);
      expect(await moved.file('database/engine')).toBe('dqlite\n');
      await expect(moved.file('database/embedded.db.before-dqlite')).resolves.toContain('SQLite');
    } finally {
      await Promise.all([joiner.destroy(), moved.destroy()]);
    }
  });

  it('rejects a switch back to the embedded engine', async () => {
    const rejected = await runProgram('microd', ['--state-dir', member.stateDir], {
      ...process.env,
      MICROCLUSTER_ENGINE: 'sqlite',
    });
    expect(rejected.code).toBe(1);
    expect(rejected.err).toMatch(/^Error: .*belongs to the engine "dqlite" but "sqlite"/m);
    expect(rejected.err).not.toMatch(/\n\s+at /);
  });
});

describe('a join request to a daemon with the sqlite engine', () => {
  it('is rejected before the cluster is contacted, and leaves the token and the daemon usable', async () => {
    await using cluster = await DaemonCluster.form(1);
    await using embedded = await DaemonCluster.prepare(1, { engine: 'sqlite' });
    const [issuer, joiner] = [cluster.member(1), embedded.member(1)];
    await joiner.start();
    const [address = ''] = await freeAddresses(1);
    const token = (await issuer.control('tokens', 'add', 'c2')).trim();
    const rejected = await joiner.tryJoin(token, { name: 'c2', address });
    expect(rejected.code).toBe(1);
    expect(rejected.err).toContain('embedded sqlite engine');
    const { text } = await issuer.request('GET', '/core/control/tokens');
    expect(text).toContain(token);
    await joiner.control('init', 'c1', address, '--bootstrap');
  });
});
