/** Upgrades with `expand()` and `contract()` under load. Each test continues from the release of the previous one. */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Client, entriesOf } from './client.js';
import {
  begin,
  failed,
  form,
  online,
  prepare,
  restartAs,
  tryUpdates,
  updatesAt,
} from './releases.js';

const TIMEOUT_MS = 120_000;
const release = (number, more = {}) => ({
  RELEASE: String(number),
  EXPAND: '2,3',
  CONTRACT: '4,5',
  EXTENSIONS: number > 1 ? '+search' : '',
  ...more,
});

let cluster: DaemonCluster;
let n1: Daemon, n2: Daemon, n3: Daemon, joiner: Daemon;
let client: Client;

beforeAll(async () => {
  cluster = await prepare(4, '1');
  [n1, n2, n3, joiner] = cluster.members;
  await form([n1, n2, n3]);
});
afterAll(() => cluster.close());

function underLoad() {
  beforeEach(({ task }) => {
    client = new Client([n1, n2, n3], task.id);
  });
  afterEach(async () => {
    await client.progress(3).finally(() => client.stop());
    expect(client.failures).toEqual([]);
    const stored = new Set(await entriesOf(n2));
    expect(client.acknowledged.filter((name) => !stored.has(name))).toEqual([]);
  });
}

async function serve(member, environment) {
  if (member.isRunning()) await member.stop();
  begin(member, environment);
  await online(member);
  await entriesOf(member);
}

/** Also checks that each migration ran once. */
async function expectSchema(version) {
  const versions = Array.from({ length: version }, (_, index) => index + 1);
  expect(await updatesAt(n2)).toEqual([versions.join(), version]);
}

const logged = (members, text) =>
  eventually(`a member to log ${text}`, TIMEOUT_MS, async () => {
    for (const member of members) if ((await member.log()).includes(text)) return member;
    throw new Error('not yet');
  });
const isSearchable = async () => (await n1.request('GET', '/1.0/entries/searchable')).metadata.all;
const backup = (name) => join(n1.stateDir, '..', `${name}.mcb`);

describe('expand()', () => {
  underLoad();

  it('has a dry run that names the kind of upgrade', async () => {
    await n1.control('backup', backup('old'));
    expect((await tryUpdates(n1, release(4))).out).toMatch(/online upgrade.*until the last one/);
    expect((await tryUpdates(n1, release(2, { EXTENSIONS: 'search' }))).out).toMatch(
      /waiting upgrade.*"search" is not marked/,
    );
    const wrong = await tryUpdates(n1, release(2, { UNIQUE_UPDATE: '2' }));
    expect([wrong.code, wrong.err]).toEqual([1, expect.stringContaining('entries_by_name')]);
  });

  it.each([
    ['its dry run', '60000'],
    ['its transaction', '0'],
  ])('survives SIGKILL in %s', async (_step, UPDATE_TRIAL) => {
    const pauses = async () => (await n1.log(100_000)).split('update-paused').length;
    const before = await pauses();
    await restartAs(n1, release(2, { PAUSE_UPDATE: '2', UPDATE_TRIAL }));
    await eventually('the migration', TIMEOUT_MS, async () =>
      expect(await pauses()).toBe(before + 1),
    );
    await n1.kill();
    await client.progress(3);
    await expectSchema(1);
    await serve(n1, release(1));
  });

  it('is applied by the first member, while another is offline', async () => {
    await n3.kill();
    await serve(n1, release(2));
    await expectSchema(2);
    await serve(n3, release(1));
    expect(await isSearchable()).toBe(false);
  });

  it.each([1, 2])('lets release %i join the mixed cluster', async (number) => {
    begin(joiner, release(number));
    await online(joiner);
    await joiner.join(await n2.issueToken(joiner.name));
    expect(await entriesOf(joiner)).not.toEqual([]);
    await n2.control('cluster', 'remove', joiner.name, '--yes');
    await joiner.stop();
  });
});

it('restores a backup of either release into the mixed cluster', async () => {
  await n2.control('backup', backup('new'));
  const entries = await entriesOf(n2);
  expect((await n2.tryControl('restore', backup('old'), '--yes')).err).toContain(
    `restore it on ${n1.name}`,
  );
  await n1.control('restore', backup('old'), '--yes');
  await expectSchema(2);
  expect((await entriesOf(n2)).length).toBeLessThan(entries.length);

  // With no member on the new release, the old backup keeps its schema.
  await serve(n1, release(1));
  await n2.control('restore', backup('old'), '--yes');
  await expectSchema(1);
  await n2.control('restore', backup('new'), '--yes');
  await expectSchema(2);
  await serve(n3, release(1));
  expect(await entriesOf(n3)).toEqual(entries);
});

describe('after a rollback', () => {
  underLoad();

  it('a release that has edited the migration does not start', async () => {
    const edited = release(2, { UNIQUE_UPDATE: '2' });
    expect((await tryUpdates(n1, edited)).err).toContain('a different migration 2');
    await restartAs(n1, edited);
    expect(await failed(n1)).toContain('lacks the index entries_by_name');
    await serve(n1, release(2));
  });
});

describe('contract()', () => {
  underLoad();

  it('waits for an offline member, survives SIGKILL, and then rejects the previous release', async () => {
    const pausing = release(4, { PAUSE_UPDATE: '4' });
    await serve(n1, release(4));
    await serve(n2, release(4));
    await expectSchema(3);
    // n1 has recorded the new release, but does not serve when the last member gets it.
    await n1.kill();
    await serve(n3, pausing);
    expect(await updatesAt(n3)).toEqual(['1,2,3', 3]);
    await serve(n1, release(2));
    expect(await isSearchable()).toBe(true);

    await serve(n2, pausing);
    await serve(n1, pausing);
    await logged([await cluster.leader([n1, n2, n3])], 'update-paused');
    await Promise.all([n1, n2, n3].map((member) => member.kill()));
    await Promise.all([n1, n2, n3].map((member) => serve(member, release(4))));
    await eventually('the migration', TIMEOUT_MS, () => expectSchema(4));

    await restartAs(n1, release(2));
    expect(await failed(n1)).toContain("This node's version is behind");
    await serve(n1, release(4));
  });

  it('stops no member if it fails, and is retried', async () => {
    const broken = release(5, { BREAK_UPDATE: '5' });
    for (const member of [n1, n2, n3]) await serve(member, broken);
    const leader = await logged([n1, n2, n3], 'schema-contract-failed');
    expect(await leader.log(100)).toContain('no such table: missing');
    await expectSchema(4);
    await n2.control('sql', 'CREATE TABLE missing (id INTEGER)');
    await serve(n1, broken);
    await eventually('the migration', TIMEOUT_MS, () => expectSchema(5));
  });
});
