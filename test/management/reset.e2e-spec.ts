/** Undoing mistakes without a shell, on real daemons: the reset of an only member, and the rotation after a removal. */
import { readFile, writeFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { ADMINISTRATOR, startAppliances, type Appliance } from '../console/support/appliances.js';

const RESET = '/core/control/reset';
const { password } = ADMINISTRATOR;

async function create(machine: Appliance): Promise<string> {
  await machine.link();
  expect((await machine.bootstrap()).status).toBe(200);
  return machine.logIn();
}

const reset = (machine: Appliance, token: string, fields: object = {}) =>
  machine.requestAs(token, 'POST', RESET, { name: machine.daemon.name, password, ...fields });
const hooksOf = ({ daemon }: Appliance) =>
  readFile(`${daemon.stateDir}.hooks`, 'utf8').catch(() => '');
const codeOf = ({ url }: { url: string }) => url.split('#setup=')[1];
const untilOpen = (machine: Appliance) =>
  expect.poll(() => machine.isOpen(), { timeout: 20_000 }).toBe(true);

describe('the reset of an only member', () => {
  it("needs an administrator's password, the name and a successful hook", async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    const { daemon } = machine;
    const session = await create(machine);
    const oldCode = machine.code;
    const user = { name: 'bob', password, scopes: ['members', 'status'] };
    await machine.requestAs(session, 'POST', '/core/1.0/users', user);
    const apiToken = await daemon.control('api-tokens', 'create', 'ci', '--scopes', 'admin');

    expect((await machine.request('POST', RESET, { name: 'c1', password })).status).toBe(401);
    expect((await reset(machine, await machine.logIn('bob'))).status).toBe(403);
    expect((await reset(machine, apiToken.trim())).status).toBe(403);
    for (const wrong of ['wrong', undefined])
      expect((await reset(machine, session, { password: wrong })).error).toContain('is wrong');
    expect((await reset(machine, session, { name: 'c2' })).error).toContain('is "c1"');
    await expect(daemon.control('cluster', 'reset', 'c1')).rejects.toThrow('Pass --yes');
    await expect(daemon.control('cluster', 'remove', 'c1', '--force', '--yes')).rejects.toThrow(
      'Cannot leave a cluster with 1 members',
    );
    expect(await hooksOf(machine)).toBe('');
    await machine.set('fail');
    expect((await reset(machine, session)).error).toContain('sdb');
    expect(await machine.isOpen()).toBe(false);

    const { metadata } = await reset(machine, session, { force: true });

    await untilOpen(machine);
    await machine.unset('fail');
    expect(await hooksOf(machine)).toBe('preRemove false\npreRemove true\nremoved\n');
    expect((await machine.requestAs(session, 'GET', '/core/1.0/overview')).status).toBe(401);
    expect((await machine.post('status', { code: oldCode })).status).toBe(401);
    await daemon.stop();
    await daemon.start();
    machine.code = codeOf(metadata.link);
    expect((await machine.bootstrap()).status).toBe(200);
    expect(JSON.parse(await daemon.control('audit', '--format', 'json'))).toContainEqual(
      expect.objectContaining({ actor: 'alice', action: 'member.reset', outcome: 'succeeded' }),
    );
    expect(await daemon.log(1_000)).not.toContain(machine.code);
  });

  it('is rejected if a machine joins during the hook, even if that member is offline', async () => {
    await using machines = await startAppliances(2);
    const [machine, { daemon: other }] = machines;
    const session = await create(machine);
    const token = await machine.daemon.issueToken('c2');
    await machine.set('hold');
    const response = reset(machine, session);
    await expect.poll(() => hooksOf(machine), { timeout: 20_000 }).toContain('preRemove');
    expect((await reset(machine, session)).error).toContain('already being reset');

    await other.join(token);
    await other.kill();
    await machine.unset('hold');

    const rejected = { status: 409, error: expect.stringContaining('other members: c2') };
    expect(await response).toMatchObject(rejected);
    expect(await reset(machine, session, { force: true })).toMatchObject(rejected);
    expect(await hooksOf(machine)).toBe('preRemove false\n');
  });

  it('leaves a member, or a setup page that accepts the returned code, after a crash', async () => {
    await using machines = await startAppliances(1);
    const [machine] = machines;
    const session = await create(machine);
    const crashAt = async (failpoint: string) => {
      await machine.set('failpoint', failpoint);
      const { metadata } = await reset(machine, session);
      await machine.daemon.exit();
      await machine.daemon.start();
      return machine.post('status', { code: codeOf(metadata.link) });
    };

    expect((await crashAt('reset:closed')).status).toBe(409);
    expect((await crashAt('reset:wiped')).metadata.stage).toBe('new');
  });

  it("prints the vendor's code on the command line, also with the embedded engine", async () => {
    await using machines = await startAppliances(1, { MICROCLUSTER_ENGINE: 'sqlite' });
    const [machine] = machines;
    const label = `${machine.daemon.stateDir}.label`;
    const run = () => machine.daemon.control('cluster', 'reset', 'c1', '--yes');
    await machine.daemon.bootstrap();
    await writeFile(label, 'short');
    await expect(run()).rejects.toThrow('12 to 64');
    await writeFile(label, 'ABCD-EFGH-1234');

    expect(await run()).toBe(`${machine.url}#setup=ABCD-EFGH-1234\n`);

    expect(await machine.isOpen()).toBe(true);
  });

  it('does not let a founder bootstrap again, and prints no link without a setup page', async () => {
    await using machines = await startAppliances(1);
    const [{ daemon }] = machines;
    await daemon.stop();
    await writeFile(`${daemon.stateDir}.secret`, 'ab'.repeat(32), { mode: 0o600 });
    Object.assign(daemon.nextEnvironment, {
      MICROCLUSTER_NAME: 'c1',
      MICROCLUSTER_FOUNDERS: `c1=${daemon.address}`,
      MICROCLUSTER_SECRET_FILE: `${daemon.stateDir}.secret`,
    });
    await daemon.start();

    expect(await daemon.control('cluster', 'reset', 'c1', '--yes')).toBe('');

    await expect
      .poll(async () => (await daemon.tryControl('doctor', '--format', 'json')).out, {
        timeout: 20_000,
      })
      .toContain('formation reset');
  });
});

describe("the repair of the cluster's key", () => {
  async function problemsAfterRemoval([first, { daemon: dead }]: Appliance[]) {
    await dead.join(await first.daemon.issueToken('c2'));
    await dead.kill();
    await first.daemon.control('cluster', 'remove', 'c2', '--force', '--yes');
    return problemsOf(first);
  }

  async function problemsOf(machine: Appliance) {
    const session = await machine.logIn();
    // The doctor discards the overview's previous result.
    const doctor = await machine.requestAs(session, 'GET', '/core/1.0/doctor');
    expect(doctor.text).not.toContain('"scope"');
    const { metadata } = await machine.requestAs(session, 'GET', '/core/1.0/overview');
    return metadata.problems.filter(({ check }: { check: string }) => check === 'certificates');
  }

  it('needs the scope, and rotates a generated certificate once', async () => {
    await using machines = await startAppliances(2);
    const [first] = machines;
    const session = await create(first);
    const user = { name: 'bob', password, scopes: ['operator'] };
    await first.requestAs(session, 'POST', '/core/1.0/users', user);
    const [{ fix }] = await problemsAfterRemoval(machines);
    const repair = async (name?: string) =>
      (await first.requestAs(await first.logIn(name), 'POST', `/core/1.0/doctor/repairs/${fix.id}`))
        .status;

    expect(await repair('bob')).toBe(403);
    expect(await repair()).toBe(200);

    expect(await problemsOf(first)).toEqual([]);
    expect(await repair()).toBe(404);
  });

  it('is not offered for a certificate that an operator has supplied', async () => {
    await using machines = await startAppliances(2);
    const [first] = machines;
    await create(first);
    await first.installCertificate('cluster');

    expect(await problemsAfterRemoval(machines)).toMatchObject([{ fix: null }]);
  });
});
