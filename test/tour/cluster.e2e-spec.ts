/**
 * A tour of a cluster of three real daemons: formation, writes, failover, backup and restore, removal, and recovery
 * after the loss of a quorum. Each test continues from the state of the previous one. The other folders in `test` cover
 * the edge cases.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { expectRecords, isUninitialized } from '../membership/records.js';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { REPOSITORY } from '../support/programs.js';
import { lostWrites, Writer } from '../support/writer.js';

const TIMEOUT_MS = 120_000;
const items = z.array(z.object({ name: z.string() }));

let cluster: DaemonCluster;
let first: Daemon;
let second: Daemon;
let third: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  await Promise.all(cluster.members.map((member) => member.start()));
});
afterAll(() => cluster.close());

async function create(member: Daemon, name: string): Promise<void> {
  const response = await member.request('POST', '/1.0/items', { name });
  expect(response.status, response.error).toBe(200);
}

async function listed(member: Daemon): Promise<string[]> {
  const response = await member.request('GET', '/1.0/items');
  expect(response.status, response.error).toBe(200);
  return items.parse(response.metadata).map(({ name }) => name);
}

async function joinByToken(joiner: Daemon, through: Daemon): Promise<void> {
  const token = (await through.control('tokens', 'add', joiner.name)).trim();
  await joiner.joinByCommand(token);
}

function rolesAre(...roles: readonly string[]) {
  return (rows: readonly { role: string }[]) =>
    JSON.stringify(rows.map(({ role }) => role)) === JSON.stringify(roles);
}

describe('a cluster', () => {
  it('starts with one voter', async () => {
    await first.control('init', first.name, first.address, '--bootstrap');
    await cluster.until('one voter', rolesAre('voter'));
    await create(first, 'of one');
    expect(await listed(first)).toEqual(['of one']);
  });

  it('has one voter and one stand-by when it has two members', async () => {
    await joinByToken(second, first);
    await cluster.until('a voter and a stand-by', rolesAre('voter', 'stand-by'));
    await create(second, 'of two');
    expect(await listed(first)).toEqual(['of one', 'of two']);
  });

  it('has three voters when it has three members, with a token from any member', async () => {
    await joinByToken(third, second);
    await cluster.settled();
    await create(third, 'of three');
    for (const member of cluster.members) {
      expect(await listed(member)).toEqual(['of one', 'of two', 'of three']);
    }
  });

  it('elects a new leader when the leader is killed, loses no acknowledged write, and lets the old one rejoin', async () => {
    const leader = await cluster.leader();
    const survivors = cluster.members.filter((member) => member !== leader);
    const [survivor] = survivors;
    if (!survivor) throw new Error('there is no survivor');
    const writer = new Writer(survivor, 'fail-over');
    try {
      await writer.progress(3);
      await leader.kill();
      await writer.progress(3);
      expect(await cluster.leader(survivors)).not.toBe(leader);
      await leader.start();
    } finally {
      await writer.stop();
    }
    for (const member of cluster.members) {
      expect(await lostWrites(member, writer.acknowledged)).toEqual([]);
    }
    await cluster.settled();
  });
});

describe('a backup', () => {
  let file: string;
  beforeAll(() => {
    file = join(cluster.directory, 'backup.mcb');
  });

  it('can be taken on any member during writes, and is readable only by its owner', async () => {
    const printed = second.control('backup', file);
    await Promise.all([printed, create(first, 'during a backup')]);
    expect(await printed).toBe(`${file}\n`);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
  });

  it('is restored on all members, but only after confirmation and if it is intact', async () => {
    const before = await listed(first);
    await expect(first.control('backup', file)).rejects.toThrow('Pass --yes to overwrite');
    await first.control('backup', file, '--yes');
    await create(first, 'after the backup');
    const unasked = await first.tryControl('restore', file);
    expect([unasked.code, unasked.err]).toEqual([
      1,
      'Error: Cannot prompt for confirmation without a terminal. Pass --yes to replace the data of the cluster\n',
    ]);
    const damaged = join(cluster.directory, 'damaged.mcb');
    await writeFile(damaged, (await readFile(file)).subarray(0, 500));
    const rejected = await first.tryControl('restore', damaged, '--yes');
    expect(rejected.code).toBe(1);
    expect(rejected.err).toContain(`${damaged} is not a valid backup: `);
    expect(await listed(second)).toEqual([...before, 'after the backup']);
    await second.control('restore', file, '--yes');
    expect(await listed(first)).toEqual(before);
    expect((await cluster.table()).map(({ name }) => name)).toEqual(['c1', 'c2', 'c3']);
  });
});

describe('a member that is removed', () => {
  it('is uninitialized, and can rejoin without a restart', async () => {
    const { pid } = third;
    const removed = await first.request('DELETE', '/core/1.0/cluster/c3');
    expect(removed.text).toContain('"status_code":200');
    await isUninitialized(third);
    await expectRecords([first, second], ['c1', 'c2']);
    await cluster.join(third);
    await cluster.settled();
    expect(third.pid).toBe(pid);
    await expectRecords(cluster.members, ['c1', 'c2', 'c3']);
    await eventually('the data to be there', TIMEOUT_MS, async () => {
      const response = await third.request('POST', '/core/control/sql', {
        query: 'SELECT count(*) FROM core_cluster_members',
      });
      expect(response.status).toBe(200);
    });
  });
});

describe('a cluster that has lost its quorum', () => {
  let before: string[];
  /** The member list for `cluster edit`, with new addresses. */
  let list: string;
  beforeAll(async () => {
    before = await listed(first);
    list = await first.control('cluster', 'list', '--local', '--format', 'yaml');
    const addresses = await freeAddresses(3);
    for (const [at, { address }] of cluster.members.entries()) {
      list = list.replace(address, addresses[at] ?? '');
    }
  });

  it('cannot be recovered while any of its daemons runs', async () => {
    expect(await edit(first, list)).toEqual({
      code: 1,
      text: `Error: cluster edit: Daemon is running (socket path exists: "${first.socketPath}")\n`,
    });
    // c2 rejects an archive that is behind its own log, so c1 commits one more write without it.
    await second.kill();
    await cluster.leader([first, third]);
    await first.control('sql', 'CREATE TABLE newest (id INTEGER); DROP TABLE newest');
    await first.kill();
    expect(await edit(first, list)).toEqual({
      code: 1,
      text: 'Error: cluster edit: Contacted cluster member at "c3"; please shut down all cluster members\n',
    });
    await third.kill();
  });

  it('is recovered on one member, even if all addresses change', async () => {
    const parts = list.split(/^(?=- )/m);
    const edited = parts.map((part) =>
      part.includes('name: c3') ? part.replace('role: voter', 'role: spare') : part,
    );
    expect((await edit(first, edited.join(''))).text).toContain('cluster edit --lost c3');
    await first.control('cluster', 'edit', '--lost', 'c3', '--yes');
    const { code, text } = await edit(first, edited.join(''));
    expect({ code, text }).toMatchObject({
      code: 0,
      text: expect.stringContaining(
        `Cluster changes applied; new database state saved to ${first.stateDir}/recovery_db.tar.gz`,
      ),
    });
    await copyFile(
      join(first.stateDir, 'recovery_db.tar.gz'),
      join(second.stateDir, 'recovery_db.tar.gz'),
    );
    const logged = await Promise.all([logOf(first), logOf(second)]);
    await Promise.all([first.start(), second.start()]);
    expect(await listed(second)).toEqual(before);
    const rows = await cluster.until(
      'the roles to follow',
      (all) => all.filter(({ role }) => role === 'voter').length >= 1 && all.length === 3,
    );
    expect(rows.map(({ name }) => name)).toEqual(['c1', 'c2', 'c3']);
    // The third member is down, so every call to it logs the address that was used.
    for (const [at, member] of [first, second].entries()) {
      const lines = (await logOf(member)).slice(logged[at]?.length).split('\n');
      const former = cluster.members.map(({ address }) => address);
      expect(lines.filter((line) => former.some((address) => line.includes(address)))).toEqual([]);
    }
  });

  it('accepts writes after the recovery, and can remove the lost member', async () => {
    await create(first, 'after the recovery');
    await first.control('cluster', 'remove', 'c3', '--force', '--yes');
    expect((await cluster.table()).map(({ name }) => name)).toEqual(['c1', 'c2']);
  });
});

function logOf({ logFile }: Daemon): Promise<string> {
  return readFile(logFile, 'utf8');
}

/** Runs `microctl cluster edit --yes` with `list` on its standard input, and returns its combined output. */
async function edit(member: Daemon, list: string): Promise<{ code: number; text: string }> {
  const program = join(REPOSITORY, 'dist/microctl/main.js');
  const args = [program, '--state-dir', member.stateDir, 'cluster', 'edit', '--yes'];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'pipe'] });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
    });
  }
  child.stdin.end(list);
  const [code] = await once(child, 'close');
  return { code: Number(code), text };
}
