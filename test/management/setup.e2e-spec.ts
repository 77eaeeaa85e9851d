/** The routes of the setup page on real daemons: the code, interruptions, failures and the audit log. */
import { execFileSync } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { describe, expect, it } from 'vitest';
import { ADMINISTRATOR, startAppliances, type Appliance } from '../console/support/appliances.js';

const CLOSED = { status: 409, error: expect.stringContaining('accepts no setup code') };
const LOGIN = { name: ADMINISTRATOR.user, password: ADMINISTRATOR.password };

const logIn = async (machine: Appliance) =>
  (await machine.request('POST', '/core/1.0/sessions', LOGIN)).status;
const statusOf = async (machine: Appliance) => (await machine.post('status')).metadata;
const fieldOf = ({ text }: { text: string }) => JSON.parse(text).metadata?.field;

async function auditOf({ daemon }: Appliance): Promise<string[]> {
  const entries = JSON.parse(await daemon.control('audit', '--format', 'json'));
  return entries.map(
    ({ actor, action, target, outcome }) => `${actor}: ${action} ${target} ${outcome}`,
  );
}

it('gives a member a new key, because an undetected copy of the disk may have the old one', async () => {
  await using machines = await startAppliances(1);
  const [machine] = machines;
  const key = () => readFile(`${machine.daemon.stateDir}/server.key`, 'utf8');
  const before = await key();
  await machine.link();

  expect((await machine.bootstrap({ name: hostname() })).status).toBe(200);

  expect(await key()).not.toBe(before);
});

describe('the setup code', () => {
  it('is needed from the first request on, survives a restart, and ends with the membership', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    expect((await machine.bootstrap()).status).toBe(401);
    const link = await machine.link();
    const { code } = machine;
    await machine.daemon.stop();
    await machine.daemon.start();
    expect(await machine.link()).toBe(link);
    for (const typed of [link, ` ${code.toLowerCase().replaceAll('-', ' ')}\r\n`])
      expect((await machine.post('status', { code: typed })).status).toBe(200);
    expect((await machine.request('GET', '/core/control/setup-link')).status).toBe(404);
    const archive = `${machine.daemon.stateDir}.tar.gz`;
    await machine.daemon.control('support', archive);
    expect(execFileSync('tar', ['-xzOf', archive]).toString()).not.toContain(code);

    expect((await machine.bootstrap()).status).toBe(200);

    expect(await logIn(machine)).toBe(200);
    for (const operation of ['status', 'cancel'])
      expect(await machine.post(operation)).toMatchObject(CLOSED);
    expect(await machine.post('administrator', { ...ADMINISTRATOR, user: 'bob' })).toMatchObject(
      CLOSED,
    );
    expect(
      (await readdir(machine.daemon.stateDir)).filter((name) => name.startsWith('setup')),
    ).toEqual([]);
    expect(await machine.daemon.control('console')).toContain('#code=');
    await expect(machine.link()).rejects.toThrow('shows no setup page');
    expect(await auditOf(machine)).toEqual(
      expect.arrayContaining([
        'setup code: cluster.bootstrap c1 succeeded',
        'setup code: user.add alice succeeded',
      ]),
    );
    expect(await machine.daemon.log(1_000)).not.toContain(code);
  });

  it('limits the guesses of one client and of all clients, but not the requests of its holder', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    await machine.link();
    const guess = async (count: number, from: string) => {
      const guesses = Array.from({ length: count }, () =>
        machine.post('status', { code: 'x' }, from),
      );
      return (await Promise.all(guesses)).filter(({ status }) => status === 401).length;
    };
    await machine.post('status');

    expect(await guess(14, '127.0.0.2')).toBe(10);
    expect((await machine.post('status', {}, '127.0.0.2')).status).toBe(429);
    // The allowance of all clients is 20, and regains one guess in 15 s.
    expect((await guess(10, '127.0.0.3')) + (await guess(10, '127.0.0.4'))).toBeLessThan(15);
    expect((await machine.post('status')).status).toBe(200);
  });

  it("comes from the vendor's file, and works again after a removal", async () => {
    await using machines = await startAppliances(2);
    const [first, machine] = machines;
    const label = `${machine.daemon.stateDir}.label`;
    await writeFile(label, 'too-short\n');
    await expect(machine.link()).rejects.toThrow(/label", must have one line of 12 to 64/);
    expect((await machine.post('status', { code: 'too-short' })).status).toBe(503);
    await writeFile(label, Buffer.from('\uFEFFk7p0 m2x9 q4t1\r\n', 'utf16le'));
    expect(await machine.link()).toBe(`${machine.url}#setup=k7p0-m2x9-q4t1`);
    machine.code = 'K7PO-M2X9-Q4TI';
    await first.daemon.bootstrap();
    expect((await machine.join(await first.daemon.issueToken('c2'))).status).toBe(200);
    expect(await machine.post('administrator', ADMINISTRATOR)).toMatchObject(CLOSED);

    await first.daemon.control('cluster', 'remove', 'c2', '--yes');

    await expect.poll(() => statusOf(machine)).toMatchObject({ stage: 'restarting' });
    await machine.daemon.exit();
    await machine.daemon.start();
    expect((await machine.join(await first.daemon.issueToken('c2'))).status).toBe(200);
  });

  it('does not work after a bootstrap in a shell, even if an earlier one on the page was interrupted', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    await machine.link();
    await machine.set('failpoint', 'bootstrap:hook-run');
    await expect(machine.bootstrap()).rejects.toThrow(/hang up|ECONNRESET/);
    await machine.daemon.start();
    expect(await statusOf(machine)).toMatchObject({ stage: 'new' });

    await machine.daemon.bootstrap();

    expect(await machine.post('administrator', ADMINISTRATOR)).toMatchObject(CLOSED);
    expect(await auditOf(machine)).toContain('setup code: cluster.bootstrap c1 unknown');
  });

  it('does not exist on a machine with founders, or without the option', async () => {
    await using machines = await startAppliances(1, { MICROCLUSTER_MANAGEMENT_SETUP: 'false' });
    const [machine] = machines;
    const { daemon } = machine;
    expect(await machine.isOpen()).toBe(false);
    await daemon.stop();
    await writeFile(`${daemon.stateDir}.secret`, 'ab'.repeat(32), { mode: 0o600 });
    Object.assign(daemon.nextEnvironment, {
      MICROCLUSTER_MANAGEMENT_SETUP: 'true',
      MICROCLUSTER_NAME: 'c1',
      MICROCLUSTER_FOUNDERS: `c1=${daemon.address},c2=127.0.0.1:1,c3=127.0.0.1:2`,
      MICROCLUSTER_SECRET_FILE: `${daemon.stateDir}.secret`,
    });

    daemon.spawn();

    await expect
      .poll(() => daemon.request('GET', '/core/1.0/ready'))
      .toMatchObject({ error: expect.stringContaining('c2') });
    expect(await machine.isOpen()).toBe(false);
    expect(await daemon.control('console')).toContain('#code=');
  });
});

describe('a daemon that was killed between the bootstrap and the administrator', () => {
  async function interrupt(machine: Appliance): Promise<void> {
    await machine.link();
    await machine.set('failpoint', 'bootstrap:completed');
    await expect(machine.bootstrap()).rejects.toThrow(/hang up|ECONNRESET/);
    await machine.daemon.start();
  }

  it('adds one administrator with the same code', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    await interrupt(machine);
    expect(await statusOf(machine)).toMatchObject({ stage: 'administrator' });
    expect((await machine.post('administrator', { ...ADMINISTRATOR, code: 'x' })).status).toBe(401);

    const responses = await Promise.all(
      ['alice', 'bob'].map((user) => machine.post('administrator', { ...ADMINISTRATOR, user })),
    );

    expect(responses.map(({ status }) => status).toSorted()).toEqual([200, 409]);
    expect((await machine.daemon.request('GET', '/core/1.0/users')).metadata).toMatchObject([
      { scopes: ['admin'] },
    ]);
    expect(await machine.isOpen()).toBe(false);
  });

  it('adds none after the cluster has had a user', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    await interrupt(machine);

    await machine.daemon.control(
      'users',
      'add',
      'bob',
      '--scopes',
      'viewer',
      '--generate-password',
    );
    await machine.daemon.control('users', 'remove', 'bob');

    expect(await machine.post('administrator', ADMINISTRATOR)).toMatchObject(CLOSED);
  });
});

describe('a bootstrap', () => {
  it('rejects each invalid field before it changes anything', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    await machine.link();
    const invalid = { name: '-c1', address: '192.0.2.1:8443', user: 'a b', password: 'short' };

    for (const [field, value] of Object.entries(invalid))
      expect(fieldOf(await machine.bootstrap({ [field]: value }))).toBe(field);
    expect(fieldOf(await machine.join('eyJzZWNyZXQi'))).toBe('token');

    expect(await statusOf(machine)).toMatchObject({
      stage: 'new',
      addresses: [machine.daemon.address],
      failure: null,
    });
    expect(await auditOf(machine)).toEqual([]);
  });

  it('adds no administrator if a user has appeared while it ran', async () => {
    await using machines = await startAppliances(1, { TEST_SEEDS_USER: '1' });
    const [machine] = machines;
    await machine.link();

    expect((await machine.bootstrap()).error).toContain('has had a user before');

    expect(await logIn(machine)).toBe(401);
    expect(await machine.isOpen()).toBe(false);
  });
});

describe('a join', () => {
  it('says what to do on the page about a token or a name that the cluster rejects', async () => {
    await using machines = await startAppliances(3);
    const [first, other, machine] = machines;
    await Promise.all(machines.map((it) => it.link()));
    await Promise.all([first.bootstrap(), other.bootstrap()]);
    const errorOf = async (token: string, name = 'c3') => {
      const { error } = await machine.join(token, { name });
      expect(error).not.toMatch(/core_|Core[A-Z]|tokens add|microctl/);
      return error;
    };
    const revoked = await first.daemon.issueToken('c3');
    await first.daemon.control('tokens', 'revoke', 'c3');
    const { join_addresses } = JSON.parse(atob(revoked));
    const foreign = await other.daemon.issueToken('c3');

    expect(await errorOf(revoked)).toContain('was revoked or has expired. In the console');
    expect(await errorOf(revoked.slice(0, 40))).toContain('not a complete join token');
    const misdirected = btoa(JSON.stringify({ ...JSON.parse(atob(foreign)), join_addresses }));
    expect(await errorOf(misdirected)).toContain('belongs to another cluster');
    expect(await errorOf(await first.daemon.issueToken('C1'), 'C1')).toContain('has this name');
    await other.daemon.stop();
    expect(await errorOf(foreign)).toContain(
      `${other.daemon.address}: nothing listens there. Check`,
    );
  });

  it('reports the cause of each failure, and succeeds with the same token afterwards', async () => {
    await using machines = await startAppliances(2);
    const [first, machine] = machines;
    await Promise.all([first.link(), machine.link()]);
    await first.bootstrap();
    const token = await first.daemon.issueToken('c2');
    const restartAs = async (next: string) => {
      await machine.daemon.stop();
      machine.daemon.nextEnvironment['TEST_NEXT_RELEASE'] = next;
      await machine.daemon.start();
    };

    expect((await machine.join(token, { name: 'other' })).error).toContain('was issued for "c2"');
    await restartAs('1');
    expect((await machine.join(token)).error).toContain('run different releases');
    await restartAs('');
    await machine.set('fail');
    expect((await machine.join(token)).error).toContain('The disk <b>sdb</b> is missing');
    expect(await statusOf(machine)).toMatchObject({
      stage: 'new',
      failure: expect.stringContaining('sdb'),
    });
    await machine.unset('fail');
    await machine.set('hold');
    const held = machine.join(token);
    await expect
      .poll(() => statusOf(machine))
      .toMatchObject({ activity: expect.stringContaining('postJoin') });
    expect((await machine.bootstrap()).status).toBe(409);
    await machine.post('cancel');
    expect((await held).error).toContain('canceled');
    expect((await auditOf(machine)).filter((entry) => !entry.endsWith('failed'))).toEqual([]);
    await machine.unset('hold');

    expect((await machine.join(token)).status).toBe(200);

    expect(await logIn(machine)).toBe(200);
    await expect
      .poll(() => auditOf(first))
      .toEqual(
        expect.arrayContaining([
          'setup code: cluster.join c2 failed',
          'setup code: cluster.join c2 succeeded',
        ]),
      );
  });
});
