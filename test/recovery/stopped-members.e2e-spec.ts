/**
 * Stopped members: offline backups, and startup errors for damaged or outdated files, which must change nothing.
 * `test/tour` covers the backup of a running cluster.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  generateKeyPair,
  type KeyPair,
} from '../../libs/microcluster/src/state/certificates/generate.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 240_000;
const ITEMS = [
  { id: 1, name: 'kept' },
  { id: 2, name: 'kept too' },
];
/** The expiry of a ten-year certificate that was issued at the start of 2001. */
const EXPIRED = '2010-12-29T23:59:00.000Z';

let cluster: DaemonCluster;
let first: Daemon;
let second: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.form(2);
  [first, second] = [cluster.member(1), cluster.member(2)];
  await cluster.until('the second member to be a stand-by', (rows) =>
    rows.some(({ role }) => role === 'stand-by'),
  );
  for (const { name } of ITEMS) await first.request('POST', '/1.0/items', { name });
  // A commit does not wait for a stand-by.
  await eventually('the stand-by to store the last item', TIMEOUT_MS, async () => {
    const files = Object.values(await contentOf(second));
    assert(files.some((file) => Buffer.from(file, 'base64').includes(ITEMS[1].name)));
  });
});
afterAll(() => cluster.close());

async function killBoth(): Promise<void> {
  await Promise.all([first.kill(), second.kill()]);
}

/** Starts a daemon that is expected to fail, and returns its last log lines. */
async function failureOf(member: Daemon): Promise<string> {
  member.spawn();
  expect(await member.exit()).toEqual({ code: 1, signal: null });
  await member.gone();
  return member.log(3);
}

async function itemsAt(member: Daemon): Promise<unknown> {
  return (await member.request('GET', '/1.0/items')).metadata;
}

/** The content of every file in the state directory, except locks. */
async function contentOf({ stateDir }: Daemon): Promise<Record<string, string>> {
  const entries = await readdir(stateDir, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile() && entry.name !== 'node.lock');
  const paths = files.map((entry) => join(entry.parentPath, entry.name)).toSorted();
  const contents = await Promise.all(
    paths.map(async (path): Promise<[string, string]> => [path, await readFile(path, 'base64')]),
  );
  return Object.fromEntries(contents);
}

async function putClusterPair({ certificate, privateKey }: KeyPair): Promise<void> {
  for (const { stateDir } of cluster.members) {
    await writeFile(join(stateDir, 'cluster.crt'), certificate);
    await writeFile(join(stateDir, 'cluster.key'), privateKey);
  }
}

it('a stopped member is backed up from its files, and restored into a new cluster on another engine', async () => {
  // In the opposite order, the first member would transfer the voter role to the second.
  await second.stop();
  await first.stop();
  const file = join(cluster.directory, 'backup.mcb');
  await first.control('backup', join(cluster.directory, 'voter.mcb'));
  await second.control('backup', file);
  await using other = await DaemonCluster.form(1, { engine: 'sqlite' });
  await other.member(1).control('restore', file, '--yes');
  expect(await itemsAt(other.member(1))).toEqual(ITEMS);
  // Reading the copy did not change the member, which is the only voter.
  await first.start();
  expect(await itemsAt(first)).toEqual(ITEMS);
});

describe('a cluster whose certificate has expired', () => {
  beforeAll(killBoth);

  it(
    'names the file and the fix, and the fix restores it with all data',
    async () => {
      await putClusterPair(await generateKeyPair({ validDays: 3650, now: new Date('2001-01-01') }));
      await first.start();
      expect(await first.log(100)).toContain(
        `the certificate ${join(first.stateDir, 'cluster.crt')} expired on ${EXPIRED}`,
      );

      second.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = '5s';
      const failure = await failureOf(second);
      delete second.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'];
      expect(failure).toContain('Error: Failed to re-establish cluster connection: ');
      expect(failure).toContain(
        `the certificate ${join(second.stateDir, 'cluster.crt')} expired on ${EXPIRED}`,
      );
      expect(failure).toContain(
        'stop all daemons, put the same new cluster.crt and cluster.key into the state directory of every member, and start them',
      );

      await first.stop();
      await putClusterPair(await generateKeyPair());
      await Promise.all([first.start(), second.start()]);
      expect(await itemsAt(second)).toEqual(ITEMS);
    },
    TIMEOUT_MS,
  );
});

describe('a member', () => {
  beforeEach(killBoth);

  it(
    "restores member rows and schema versions that were deleted from the cluster's tables",
    async () => {
      await Promise.all([first.start(), second.start()]);
      await first.control('sql', 'DELETE FROM core_cluster_members; DELETE FROM schemas');
      // A graceful shutdown would transfer its voter role.
      await first.kill();
      await first.start();
      const list = await second.control('cluster', 'list', '--format', 'csv');
      expect(list.match(/^c\d/gm)).toEqual(['c1', 'c2']);
      expect(await itemsAt(first)).toEqual(ITEMS);
    },
    TIMEOUT_MS,
  );

  it(
    'does not consider itself removed after its name or certificate was changed manually',
    async () => {
      const change = async (name: string, edit: (text: string) => string): Promise<string> => {
        const file = join(first.stateDir, name);
        const before = await readFile(file, 'utf8');
        await writeFile(file, edit(before));
        return before;
      };

      const config = await change('daemon.yaml', (text) => text.replace('c1', 'renamed'));
      expect(await failureOf(first)).toContain('the cluster knows it as "c1"');
      await change('daemon.yaml', () => config);

      const pair = await generateKeyPair();
      const certificate = await change('server.crt', () => pair.certificate);
      const key = await change('server.key', () => pair.privateKey);
      expect(await failureOf(first)).toContain('restore the previous server.crt and server.key');
      await change('server.crt', () => certificate);
      await change('server.key', () => key);

      await first.start();
      expect(await itemsAt(first)).toEqual(ITEMS);
    },
    TIMEOUT_MS,
  );

  it(
    'reports that the others present a different certificate after only its own was replaced manually',
    async () => {
      await first.start();
      const files = ['cluster.crt', 'cluster.key'].map((name) => join(second.stateDir, name));
      const before = await Promise.all(files.map((file) => readFile(file)));
      const { certificate, privateKey } = await generateKeyPair();
      for (const [at, text] of [certificate, privateKey].entries()) {
        await writeFile(files[at] ?? '', text);
      }
      second.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = '5s';
      const failure = await failureOf(second);
      delete second.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'];
      expect(failure).toContain(`c1 presents a certificate that differs from ${files[0]}`);

      for (const [at, file] of files.entries()) await writeFile(file, before[at] ?? '');
      await second.start();
      expect(await itemsAt(second)).toEqual(ITEMS);
    },
    TIMEOUT_MS,
  );

  it(
    'waits with damaged Raft metadata if no other member leads, explains the fix, and changes nothing',
    async () => {
      const database = join(first.stateDir, 'database');
      const names = (await readdir(database)).filter((name) => name.startsWith('metadata'));
      const whole = await Promise.all(names.map((name) => readFile(join(database, name))));
      for (const name of names) await writeFile(join(database, name), 'cut');
      const before = await contentOf(first);

      first.spawn();
      await expect.poll(() => first.log(10)).toContain('microctl cluster edit --help');

      expect(await first.log(10)).toContain(
        `${join(database, 'metadata1')}: it is missing or truncated`,
      );
      expect(await first.stop()).toEqual({ code: 0, signal: null });
      expect(await contentOf(first)).toEqual(before);
      for (const [at, name] of names.entries()) {
        await writeFile(join(database, name), whole[at] ?? '');
      }
    },
    TIMEOUT_MS,
  );

  it.runIf(process.getuid?.() === 0)(
    'does not start on a read-only file system, explains the fix, and starts once it is writable',
    async () => {
      const { stateDir } = first;
      execFileSync('mount', ['--bind', stateDir, stateDir]);
      try {
        execFileSync('mount', ['-o', 'remount,ro,bind', stateDir]);
        const failure = await failureOf(first);
        expect(failure).toContain(join(stateDir, 'node.lock'));
        expect(failure).toContain(
          'its file system is mounted read-only; check dmesg for a failing disk, then make it writable with mount -o remount,rw',
        );
      } finally {
        execFileSync('umount', [stateDir]);
      }
      await first.start();
      expect(await itemsAt(first)).toEqual(ITEMS);
    },
    TIMEOUT_MS,
  );
});
