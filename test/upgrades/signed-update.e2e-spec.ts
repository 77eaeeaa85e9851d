/** Rollouts on real daemons, with an installer that needs no root. Each test continues from the previous one. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { FakeInstaller, updateFile } from '../support/fake-installer.js';
import { Client, entriesOf } from './client.js';
import { form, online, prepare, updatesAt } from './releases.js';

const TIMEOUT_MS = 120_000;
const MARKS = { EXPAND: '2,4', CONTRACT: '3,5' };
const RELEASES = {
  '1.0.0': { ...MARKS, RELEASE: '1' },
  '1.1.0': { ...MARKS, RELEASE: '3' },
  '1.2.0': { ...MARKS, RELEASE: '5' },
  '1.3.0': { ...MARKS, RELEASE: '5' },
  '2.0.0': { ...MARKS, RELEASE: '6' },
  '2.1.0': { ...MARKS, RELEASE: '7', BREAK_UPDATE: '7' },
};

let cluster: DaemonCluster;
let members: Daemon[];
let joiner: Daemon;
let installers: FakeInstaller[];

beforeAll(async () => {
  cluster = await prepare(4, '1');
  [members, joiner] = [cluster.members.slice(0, 3), cluster.member(4)];
  installers = await Promise.all(
    members.map((it) => new FakeInstaller(it, RELEASES, '1.0.0').prepare()),
  );
  for (const member of members) member.nextEnvironment['MICROCLUSTER_BACKUP_AUTOMATIC'] = '1';
  await form(members);
});
afterAll(async () => {
  await Promise.all(installers.map((it) => it[Symbol.asyncDispose]()));
  await cluster.close();
});

/** Retries on another member, as a client does. */
const call = (method, path, body?) =>
  eventually(`a response to ${path}`, TIMEOUT_MS, async () => {
    for (const member of members.filter((it) => it.isRunning())) {
      const response = await member.request(method, path, body).catch(() => undefined);
      if (response !== undefined && response.status !== 503) return response;
    }
    throw new Error('no member responds');
  });
const status = async () => (await call('GET', '/core/1.0/update')).metadata;
const until = (expected) =>
  eventually('the status', TIMEOUT_MS, async () => {
    const current = await status();
    expect(current, JSON.stringify(current)).toMatchObject(expected);
    return current;
  });
const upload = async (version) =>
  call(
    'POST',
    '/core/1.0/update/file',
    await readFile(await updateFile(cluster.directory, version, 'Notes')),
  );
const send = (action, { id }) => call('POST', `/core/1.0/update/${action}`, { id });
const versions = (...all) => ({ members: all.map((version) => ({ version })) });
const everywhere = (version) => versions(version, version, version);
const schema = () =>
  eventually('the schema', TIMEOUT_MS, async () => (await updatesAt(members[0]))[1]);

async function plan(version, state = 'ready') {
  expect((await upload(version)).error).toBe('');
  return (await until({ plan: { version, state } })).plan;
}

async function start(version) {
  const planned = await plan(version);
  expect((await send('start', planned)).error).toBe('');
  return planned;
}

/** Lets `count` members finish, and resolves with the installer of the next one once it observes its daemon. */
async function holdAfter(count) {
  for (let done = 0; ; done += 1) {
    const installer = await eventually('an installation', TIMEOUT_MS, () => {
      const found = installers.find((it) => it.holds && it.status?.phase === 'observing');
      expect(found).toBeDefined();
      return found;
    });
    if (done === count) return installer;
    installer.holds = false;
  }
}

function holdAll() {
  for (const installer of installers) installer.holds = true;
  onTestFinished(release);
}

function release() {
  for (const installer of installers) installer.holds = false;
}

describe('the plan', () => {
  it.each([
    ['1.0.0', 'Version 1.0.0 is already installed'],
    ['1.0.0~rc.1', 'older than the installed 1.0.0'],
  ])('refuses version %s', async (version, cause) => {
    expect(await upload(version)).toMatchObject({
      status: 400,
      error: expect.stringContaining(cause),
    });
  });

  it('refuses a changed file, and stores nothing', async () => {
    const bytes = await readFile(await updateFile(cluster.directory, '1.1.0'));
    bytes[100_000] ^= 1;
    expect((await call('POST', '/core/1.0/update/file', bytes)).error).toMatch(/is damaged/);
    expect(await status()).toMatchObject({ plan: null, rollout: null, ...everywhere('1.0.0') });
    expect(existsSync(join(members[0].stateDir, 'update.tar'))).toBe(false);
  });

  it("is blocked by an installer's refusal", async () => {
    installers[2].failsToCheck = 'The package needs dnsmasq';
    const blocked = await plan('1.1.0', 'blocked');
    installers[2].failsToCheck = undefined;
    expect(blocked.problems).toEqual([
      { member: 'c3', message: 'The package needs dnsmasq', log: [] },
    ]);
    expect(await send('start', blocked)).toMatchObject({
      status: 409,
      error: expect.stringMatching(/needs dnsmasq/),
    });
  });

  it('is blocked while a member is offline, and can be discarded', async () => {
    await members[2].stop();
    const blocked = await plan('1.1.0', 'blocked');
    expect(blocked.problems).toMatchObject([
      { member: 'c3', message: expect.stringMatching(/offline/) },
    ]);
    expect((await send('start', blocked)).status).toBe(409);
    members[2].spawn();
    const { plan: ready } = await until({ plan: { state: 'ready', notes: 'Notes' } });
    expect(ready.effects).toMatchObject({
      online: true,
      dry_run: expect.stringMatching(/can be applied: 2, 3/),
    });

    expect((await send('cancel', ready)).metadata.plan).toBeNull();
    expect((await send('start', ready)).error).toMatch(/replaced or discarded/);
    await eventually('the files to be deleted', TIMEOUT_MS, () => {
      expect(members.filter((it) => existsSync(join(it.stateDir, 'update.tar')))).toEqual([]);
      expect(installers.map((it) => it.status.phase)).toEqual(Array(3).fill('rolled-back'));
    });
    expect(installers.flatMap((it) => it.history)).toEqual([]);
  });
});

describe('an online rollout', () => {
  it('rolls all members back if the last one fails, before any contract has run', async () => {
    holdAll();
    await start('1.1.0');
    const second = await holdAfter(1);
    const last = installers.find((it) => it.status.phase === 'checked');
    last.failsToStart = 'The check "dns" fails';
    second.holds = false;
    const { rollout } = await until({ rollout: { state: 'rolled-back' }, ...everywhere('1.0.0') });
    last.failsToStart = undefined;
    expect(rollout.failure).toMatchObject({
      member: members[installers.indexOf(last)].name,
      message: 'The check "dns" fails',
      log: expect.arrayContaining([expect.stringContaining('event')]),
    });
    expect(await schema()).toBe(2);
    for (const { history } of installers) expect(history).toEqual(['1.1.0', '1.0.0']);
  });

  it('loses no write, refuses other changes, and runs the contract at its end', async () => {
    const backup = join(cluster.directory, 'backup.mcb');
    await members[0].control('backup', backup);
    await joiner.start();
    const token = await members[0].issueToken(joiner.name);
    const client = new Client(members, 'online');
    onTestFinished(() => client.stop());
    holdAll();
    const planned = await start('1.1.0');
    expect((await send('start', planned)).status).toBe(200);

    await holdAfter(0);
    const during = expect.stringContaining('during the update to 1.1.0');
    expect((await upload('1.2.0')).error).toEqual(during);
    expect((await call('DELETE', '/core/1.0/cluster/c3')).error).toEqual(during);
    expect((await call('POST', '/core/control/restore', await readFile(backup))).error).toEqual(
      during,
    );
    await expect(joiner.join(token)).rejects.toThrow('during the update to 1.1.0');
    await joiner.stop();

    await holdAfter(2);
    await client.progress(200);
    await until({ rollout: { state: 'updating', can_cancel: true }, ...everywhere('1.1.0') });
    expect(await schema()).toBe(2);
    release();
    const { rollout } = await until({ rollout: { state: 'completed', can_cancel: false } });
    expect(rollout.backup).toMatch(/-before-update\.mcb$/);
    expect((await send('cancel', rollout)).error).toMatch(/can no longer be rolled back/);
    await eventually('the contract', TIMEOUT_MS, async () => {
      expect(await schema()).toBe(3);
      expect(installers.map((it) => it.status.phase)).toEqual(Array(3).fill('finished'));
    });
    await client.stop();
    const stored = new Set(await entriesOf(members[1]));
    expect([client.failures, client.acknowledged.filter((it) => !stored.has(it))]).toEqual([
      [],
      [],
    ]);
  });

  it('pauses for a dead member, can be canceled without it, and rolls it back when it returns', async () => {
    holdAll();
    const planned = await start('1.2.0');
    const second = await holdAfter(1);
    const dead = installers.find((it) => it.status.phase === 'installed');
    const daemon = members[installers.indexOf(dead)];
    await daemon.kill();
    second.holds = false;
    await eventually('the second member', TIMEOUT_MS, () =>
      expect(second.status.phase).toBe('installed'),
    );
    await until({ rollout: { state: 'updating', paused: `${daemon.name} does not respond` } });
    expect(installers.filter((it) => it.status.phase === 'checked')).toHaveLength(1);

    await send('cancel', planned);
    await until({ rollout: { state: 'rolled-back', canceled_by: 'local', failure: null } });
    expect(dead.version).toBe('1.2.0');
    daemon.spawn();
    await until({ rollout: { state: 'rolled-back' }, ...everywhere('1.1.0') });
    expect(await schema()).toBe(4);
  });

  it('continues after the leader has died, and skips a member that was updated by hand', async () => {
    await installers[1].install('1.3.0');
    await online(members[1]);
    await until(versions('1.1.0', '1.3.0', '1.1.0'));
    expect((await upload('1.2.0')).error).toMatch(/older than the installed 1.3.0/);
    const { length } = installers[1].history;
    holdAll();
    await start('1.3.0');
    await holdAfter(0);
    const leader = await cluster.leader(members);
    await leader.kill();
    release();
    leader.spawn();
    await until({ rollout: { state: 'completed' }, ...everywhere('1.3.0') });
    expect(installers[1].history).toHaveLength(length);
    await eventually('the contract', TIMEOUT_MS, async () => expect(await schema()).toBe(5));
  });
});

describe('a waiting upgrade', () => {
  it('can be canceled while two members wait', async () => {
    holdAll();
    const planned = await start('2.0.0');
    expect(planned.effects).toMatchObject({
      online: false,
      rollback: expect.stringMatching(/a rollback is impossible/),
    });
    await holdAfter(1);
    await send('cancel', planned);
    await until({ rollout: { state: 'rolled-back' }, ...everywhere('1.3.0') });
    expect(await schema()).toBe(5);
  });

  it('ends with all members on the new release', async () => {
    await start('2.0.0');
    await until({ rollout: { state: 'completed' }, ...everywhere('2.0.0') });
    expect(await schema()).toBe(6);
  });

  it('is blocked by a migration that fails in the dry run', async () => {
    const { problems } = await plan('2.1.0', 'blocked');
    expect(problems).toMatchObject([{ message: expect.stringMatching(/dry run has failed/) }]);
  });
});

it.each(['dqlite', 'sqlite'])('updates an only member on %s, with an outage', async (engine) => {
  await using single = await prepare(1, '1');
  const member = single.member(1);
  await using _installer = await new FakeInstaller(member, RELEASES, '1.0.0').prepare();
  member.nextEnvironment['MICROCLUSTER_ENGINE'] = engine;
  await form([member]);
  members = [member];

  expect((await start('1.1.0')).effects).toMatchObject({
    online: false,
    availability: expect.stringContaining('short outage'),
  });
  await until({ rollout: { state: 'completed', backup: null }, ...versions('1.1.0') });
  await eventually('the contract', TIMEOUT_MS, async () => expect(await schema()).toBe(3));
});
