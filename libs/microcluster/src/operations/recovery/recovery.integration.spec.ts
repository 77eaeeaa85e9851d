/** Complete recoveries on real databases, interrupted after each step. */
import {
  chmod,
  chown,
  cp,
  copyFile,
  mkdir,
  readdir,
  readFile,
  rm,
  stat,
  writeFile,
} from 'node:fs/promises';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failure, startRecordingServer } from '../../client/recording-server.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { readDaemonConfigFile } from '../../state/daemon-config.js';
import { readTrustFiles } from '../../state/trust/trust-files.js';
import { recoverAtStart, stepsOf } from './at-start.js';
import { rejectRunningMembers } from './running-members.js';
import { goArchive, type GoFormat } from './go-archive.fixture.js';
import { loadSteps, prepareLoad } from './load.js';
import { MEMBERS, Members, MOVED, openNode } from './member.fixture.js';
import { readOfflineMembers } from './offline-members.js';
import { recoveryJournal, runSteps, type RecoveryPlan } from './plan.js';
import { recoverFromQuorumLoss } from './recover.js';

const silent = { warn: () => undefined };
const SELF = MEMBERS[0]?.id ?? 0n;
const plan: RecoveryPlan = { kind: 'rewrite', self: SELF, members: MOVED };

let original: Members;
beforeAll(async () => {
  original = await Members.create();
});
afterAll(() => original[Symbol.asyncDispose]());

let copies = 0;
/** A separate copy of a state directory for one test. */
async function copyOf(name: string, from = original.state(name)): Promise<string> {
  copies += 1;
  const state = path.join(original.root, `copy-${copies}`);
  await cp(from, state, { recursive: true });
  return state;
}

const addressesOf = async (state: string): Promise<Record<string, string>> => {
  const { entries } = await readTrustFiles(path.join(state, 'truststore'));
  return Object.fromEntries([...entries.values()].map(({ name, address }) => [name, address]));
};

/** The member information in a state directory's files. */
async function recordsOf(state: string): Promise<unknown> {
  return {
    plan: await recoveryJournal.pending(state),
    members: await readOfflineMembers(state),
    trusted: await addressesOf(state),
    config: await readDaemonConfigFile(path.join(state, 'daemon.yaml')),
  };
}

/** The expected information after the members have swapped addresses. */
const moved = (name: string, address: string) => ({
  plan: undefined,
  members: MOVED,
  trusted: { c1: '127.0.0.1:2', c2: '127.0.0.1:1' },
  config: { name, address, servers: { extra: { address: '127.0.0.1:3' } } },
});

async function rowsOf(state: string, address: string): Promise<unknown> {
  const app = await openNode(path.join(state, 'database'), address);
  try {
    return (await app.client('db.bin').query('SELECT v FROM t')).rows;
  } finally {
    await app.close();
  }
}

const PATCH =
  'SELECT 1;\n' +
  `UPDATE core_cluster_members SET address = '127.0.0.1:2' WHERE name = 'c1';\n` +
  `UPDATE core_cluster_members SET address = '127.0.0.1:1' WHERE name = 'c2';\n`;

describe('the member whose data the cluster keeps', () => {
  it('swaps all addresses, and creates the archive, the backup and the patch', async () => {
    const state = await copyOf('c1');
    await writeFile(path.join(state, 'control.socket'), '');
    const outcome = await recoverFromQuorumLoss(state, MOVED, { contactLimitMs: 2_000 });
    expect(outcome.tarball).toBe(path.join(state, 'recovery_db.tar.gz'));
    expect((await stat(outcome.tarball)).mode & 0o777).toBe(0o600);
    expect((await stat(outcome.backup)).mode & 0o777).toBe(0o600);
    expect(await recordsOf(state)).toEqual(moved('c1', '127.0.0.1:2'));
    expect(await readFile(path.join(state, 'patch.global.sql'), 'utf8')).toBe(PATCH);
    await recoverAtStart(state, silent);
    expect((await readdir(state)).filter((name) => name.startsWith('recovery_db'))).toEqual([
      'recovery_db.applied.tar.gz',
      'recovery_db.made-here',
    ]);
    expect(await rowsOf(state, '127.0.0.1:2')).toEqual([[42]]);
  });

  const steps = stepsOf('/nowhere', plan).map(({ name }, at) => [at + 1, name] as const);
  it.each([[0, 'write the plan'] as const, ...steps])(
    'completes the recovery at startup after a crash following step %i (%s)',
    async (count) => {
      const state = await copyOf('c1');
      await recoveryJournal.begin(state, plan);
      await runSteps(stepsOf(state, plan).slice(0, count));
      // The daemon's first startup step. It also finds the archive that this member created.
      await recoverAtStart(state, silent);
      expect(await recordsOf(state)).toEqual(moved('c1', '127.0.0.1:2'));
      expect(await readFile(path.join(state, 'patch.global.sql'), 'utf8')).toBe(PATCH);
    },
  );

  it('keeps its data when a crash makes the rewrite run twice', async () => {
    const state = await copyOf('c1');
    await recoveryJournal.begin(state, plan);
    await runSteps(stepsOf(state, plan).slice(0, 2));
    await recoverAtStart(state, silent);
    expect(await rowsOf(state, '127.0.0.1:2')).toEqual([[42]]);
  });

  it('completes an interrupted recovery before it starts another', async () => {
    const state = await copyOf('c1');
    await recoveryJournal.begin(state, plan);
    await runSteps(stepsOf(state, plan).slice(0, 1));
    expect(await readOfflineMembers(state)).toEqual(MOVED);
    await recoverFromQuorumLoss(state, MOVED, { contactLimitMs: 2_000 });
    expect(await recordsOf(state)).toEqual(moved('c1', '127.0.0.1:2'));
  });

  it('rejects an invalid member list, and changes nothing', async () => {
    const state = await copyOf('c1');
    const before = (await readdir(state, { recursive: true })).toSorted();
    const attempt = (members: typeof MOVED) =>
      recoverFromQuorumLoss(state, members, { contactLimitMs: 2_000 });
    await expect(attempt(MOVED.slice(1))).rejects.toThrow('members cannot be added or removed');
    await expect(attempt(MOVED.map((member) => ({ ...member, role: 'voter' })))).rejects.toThrow(
      'Cannot promote c2',
    );
    const after = (await readdir(state, { recursive: true })).filter((n) => n !== 'node.lock');
    expect(after.toSorted()).toEqual(before);
  });

  it.runIf(process.getuid?.() === 0)(
    "keeps the daemon's account as the owner of its files when root runs the recovery",
    async () => {
      const state = await copyOf('c1');
      const names = await readdir(state, { recursive: true });
      for (const name of ['.', ...names]) await chown(path.join(state, name), 4_001, 4_001);
      await recoverFromQuorumLoss(state, MOVED, { contactLimitMs: 2_000 });
      for (const name of await readdir(state, { recursive: true })) {
        const { uid, gid } = await stat(path.join(state, name));
        expect({ name, uid, gid }).toEqual({ name, uid: 4_001, gid: 4_001 });
      }
    },
  );

  it("overwrites its own archive, but not another member's", async () => {
    const state = await copyOf('c1');
    const archive = path.join(state, 'recovery_db.tar.gz');
    await writeFile(archive, 'of another member');
    const attempt = () => recoverFromQuorumLoss(state, MEMBERS, { contactLimitMs: 2_000 });
    await expect(attempt()).rejects.toThrow('has not been loaded yet');
    expect(await readFile(archive, 'utf8')).toBe('of another member');
    await rm(archive);
    await attempt();
    await expect(attempt()).resolves.toMatchObject({ tarball: archive });
  });

  it('stops trusting lost members, and cannot be declared lost itself', async () => {
    const state = await copyOf('c1');
    const attempt = (...lost: string[]) =>
      recoverFromQuorumLoss(state, MOVED, { lost, contactLimitMs: 2_000 });
    await expect(attempt('c1')).rejects.toThrow('"c1" is the local member');
    await expect(attempt('c3')).rejects.toThrow('no member "c3"; the members are c1, c2');
    const trusted = async () => (await readTrustFiles(path.join(state, 'truststore'))).entries;
    const before = await trusted();
    await attempt('c2');
    const after = await trusted();
    expect(after.get('c1.yaml')?.certificate).toBe(before.get('c1.yaml')?.certificate);
    const replacement = after.get('c2.yaml')?.certificate ?? '';
    expect(replacement).not.toBe(before.get('c2.yaml')?.certificate);
    expect(await readFile(path.join(state, 'patch.global.sql'), 'utf8')).toBe(
      `${PATCH}UPDATE core_cluster_members SET certificate = '${replacement}' WHERE name = 'c2';\n`,
    );
  });

  it("appends to an operator's SQL patch, and keeps its private mode", async () => {
    const state = await copyOf('c1');
    const file = path.join(state, 'patch.global.sql');
    await chmod(file, 0o600);
    await recoverFromQuorumLoss(state, MOVED, { contactLimitMs: 2_000 });
    expect(await readFile(file, 'utf8')).toBe(PATCH);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
  });

  it("rejects a spare's directory, which has no data", async () => {
    const state = await copyOf('c2');
    await expect(recoverFromQuorumLoss(state, MOVED, { contactLimitMs: 2_000 })).rejects.toThrow(
      "has no copy of the cluster's data",
    );
    expect(await readOfflineMembers(state)).toEqual(MEMBERS);
  });

  it('reports a path that has no member, and does not create it', async () => {
    const nowhere = path.join(original.root, 'nowhere');
    await expect(recoverFromQuorumLoss(nowhere, MOVED)).rejects.toThrow("No member's database in");
    await expect(stat(nowhere)).rejects.toThrow('ENOENT');
  });
});

describe('the check for running members', () => {
  it.each([200, 403, 503])('counts a response with status %i', async (status) => {
    const keyPair = await generateKeyPair({ commonName: 'cluster' });
    const state = await copyOf('c1');
    for (const name of ['server', 'cluster']) {
      await writeFile(path.join(state, `${name}.crt`), keyPair.certificate);
      await writeFile(path.join(state, `${name}.key`), keyPair.privateKey);
    }
    const peer = await startRecordingServer({ keyPair });
    peer.respond = () => (status === 200 ? {} : { status, text: failure(status, 'no') });
    try {
      const members = [
        { name: 'c1', address: '127.0.0.1:1' },
        { name: 'c2', address: `127.0.0.1:${peer.port}` },
      ];
      await expect(rejectRunningMembers(state, members, undefined, 5_000)).rejects.toThrow(
        'Contacted cluster member at "c2"; please shut down all cluster members',
      );
      expect(peer.requests.map(({ url }) => url)).toEqual(['/core/1.0']);
    } finally {
      await peer.close();
    }
  });
});

/** `recovery.yaml` as a Go member writes it (protocol.md, "Recovery"). */
const GO_RECOVERY_LIST = `- id: 3297041220608546238
  address: 127.0.0.1:2
  role: voter
  name: c1
- id: 2
  address: 127.0.0.1:1
  role: spare
  name: c2
`;

describe('another member', () => {
  let recovered: string;
  beforeAll(async () => {
    recovered = await copyOf('c1');
    await recoveryJournal.begin(recovered, plan);
    await runSteps(stepsOf(recovered, plan));
  });
  const waiting = async (name = 'c2'): Promise<string> => {
    const state = await copyOf(name);
    await copyFile(
      path.join(recovered, 'recovery_db.tar.gz'),
      path.join(state, 'recovery_db.tar.gz'),
    );
    return state;
  };

  it('loads the archive at startup, keeps its identity, and takes a backup', async () => {
    const state = await waiting();
    await recoverAtStart(state, silent);
    expect(await recordsOf(state)).toEqual(moved('c2', '127.0.0.1:1'));
    expect(await readFile(path.join(state, 'database', 'info.yaml'), 'utf8')).toBe(
      'ID: 2\nAddress: 127.0.0.1:1\nRole: 0\n',
    );
    const names = await readdir(state);
    expect(names).toEqual(expect.arrayContaining([expect.stringMatching(/^db_backup\./)]));
    expect(names.filter((name) => name.startsWith('recover'))).toEqual(['recovery_db.made-here']);
    expect(await readdir(path.join(state, 'database'))).not.toContain('recovery.yaml');
  });

  it.each(['c1', 'c2'])('does not reload an archive that is copied to %s again', async (name) => {
    const state = name === 'c1' ? await copyOf(name, recovered) : await waiting(name);
    await recoverAtStart(state, silent);
    await writeFile(path.join(state, 'database', 'since'), '');
    // A browser has decompressed it.
    const archive = gunzipSync(await readFile(path.join(recovered, 'recovery_db.tar.gz')));
    await writeFile(path.join(state, 'recovery_db.tar.gz'), archive);
    await recoverAtStart(state, silent);
    expect(await readdir(path.join(state, 'database'))).toContain('since');
    expect(await readdir(state)).not.toContain('recovery_db.tar.gz');
  });

  it.each<GoFormat>(['ustar', 'pax'])('loads an archive from a Go member (%s)', async (format) => {
    const state = await copyOf('c2');
    const source = path.join(recovered, 'database');
    const names = (await readdir(source)).filter(
      (name) =>
        !['info.yaml', 'engine', 'node.lock', 'dqlite-lock', 'recovery.yaml'].includes(name),
    );
    const data = await Promise.all(
      names.map(async (name) => ({ name, content: await readFile(path.join(source, name)) })),
    );
    // Go's YAML has a different key order and numeric roles. Its archive also includes libdqlite's lock file.
    const nodes = '- Address: 127.0.0.1:2\n  ID: 3297041220608546238\n  Role: 0\n';
    const files = [
      ...data.filter(({ name }) => name !== 'cluster.yaml'),
      {
        name: 'cluster.yaml',
        content: Buffer.from(`${nodes}- Address: 127.0.0.1:1\n  ID: 2\n  Role: 2\n`),
      },
      { name: 'dqlite-lock', content: Buffer.alloc(0) },
      { name: 'recovery.yaml', content: Buffer.from(GO_RECOVERY_LIST) },
    ];
    await writeFile(path.join(state, 'recovery_db.tar.gz'), goArchive(files, format));

    await recoverAtStart(state, silent);

    expect(await recordsOf(state)).toEqual(moved('c2', '127.0.0.1:1'));
    const loaded = path.join(state, 'database');
    for (const { name, content } of data.filter((file) => file.name !== 'cluster.yaml')) {
      expect([name, (await readFile(path.join(loaded, name))).equals(content)]).toEqual([
        name,
        true,
      ]);
    }
    const kept = [...data.map(({ name }) => name), 'info.yaml', 'cluster.yaml'];
    expect((await readdir(loaded)).toSorted()).toEqual([...new Set(kept)].toSorted());
  });

  const steps = loadSteps('/nowhere', { ...plan, kind: 'load' });
  it.each([
    [0, 'write the plan'] as const,
    ...steps.map(({ name }, at) => [at + 1, name] as const),
  ])('completes the load at startup after a crash following step %i (%s)', async (count) => {
    const state = await waiting();
    const { plan: load } = await prepareLoad(state, new Date());
    await runSteps(loadSteps(state, load).slice(0, count));
    await recoverAtStart(state, silent);
    expect(await recordsOf(state)).toEqual(moved('c2', '127.0.0.1:1'));
  });

  it('completes the load after a crash between deleting the old database and moving the new one', async () => {
    const state = await waiting();
    await prepareLoad(state, new Date());
    await rm(path.join(state, 'database'), { recursive: true });
    await recoverAtStart(state, silent);
    expect(await recordsOf(state)).toEqual(moved('c2', '127.0.0.1:1'));
  });

  it('keeps the unpacked data if writing the plan fails', async () => {
    const state = await waiting();
    // A directory at the plan's path makes the write fail.
    await mkdir(path.join(state, 'recovering.json'));
    await expect(prepareLoad(state, new Date())).rejects.toThrow('EISDIR');
    expect(await readdir(state)).toContain('recovery_db');
  });

  it('rejects an archive that does not list it, and changes nothing', async () => {
    const state = await waiting();
    const info = path.join(state, 'database', 'info.yaml');
    await writeFile(info, 'ID: 99\nAddress: 127.0.0.1:2\nRole: 0\n');
    await expect(recoverAtStart(state, silent)).rejects.toThrow(
      /^Missing local cluster member in incoming recovery\.yaml; remove .*recovery_db\.tar\.gz/,
    );
    expect(await readFile(info, 'utf8')).toContain('ID: 99');
    expect(await readdir(state)).not.toContain('recovery_db');
  });

  it("rejects another cluster's archive, although both clusters have the bootstrap node ID", async () => {
    const state = await waiting('c1');
    const nodes = [{ id: SELF, address: '127.0.0.1:1', role: 'voter' } as const];
    const others = [...nodes, { id: 77n, address: '127.0.0.1:2', role: 'voter' } as const];
    await new NodeDirectory(path.join(state, 'database')).writeServers(others);
    await expect(recoverAtStart(state, silent)).rejects.toThrow(
      /^recovery_db\.tar\.gz is from another cluster, .*; remove /,
    );
    expect(await rowsOf(state, '127.0.0.1:1')).toEqual([[42]]);
  });

  it('rejects a corrupt archive, and changes nothing', async () => {
    const state = await waiting();
    const file = path.join(state, 'recovery_db.tar.gz');
    await writeFile(file, (await readFile(file)).subarray(0, 300));
    await expect(recoverAtStart(state, silent)).rejects.toThrow(`${file} cannot be read: `);
    expect(await readOfflineMembers(state)).toEqual(MEMBERS);
  });

  it('reports a corrupt recovery plan', async () => {
    const state = await copyOf('c2');
    await writeFile(path.join(state, 'recovering.json'), '{');
    await expect(recoverAtStart(state, silent)).rejects.toThrow('recovering.json cannot be read: ');
  });
});
