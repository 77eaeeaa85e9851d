/** `microctl update` on real daemons, with an installer that needs no root. Each test continues from the previous one. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { FakeInstaller, updateFile } from '../support/fake-installer.js';
import { REPOSITORY, runProgram } from '../support/programs.js';
import { form, prepare } from './releases.js';

const POLL = { timeout: 120_000 };
const MARKS = { EXPAND: '2,4', CONTRACT: '3,5' };
const RELEASES = {
  '1.0.0': { ...MARKS, RELEASE: '1' },
  '1.1.0': { ...MARKS, RELEASE: '3' },
  '2.0.0': { ...MARKS, RELEASE: '6' },
};

let cluster: DaemonCluster;
let c1: Daemon;
let installers: FakeInstaller[];
let file: string;
let local: string[];
let remote: string[];

beforeAll(async () => {
  cluster = await prepare(2, '1');
  c1 = cluster.member(1);
  installers = await Promise.all(
    cluster.members.map((it) => new FakeInstaller(it, RELEASES, '1.0.0').prepare()),
  );
  const [address] = await freeAddresses(1);
  c1.nextEnvironment['CONSOLE_ADDRESS'] = address;
  await form(cluster.members);
  file = await updateFile(cluster.directory, '1.1.0', 'Faster\n\u001B[2JSafer');
  const token = join(cluster.directory, 'token');
  await writeFile(
    token,
    await c1.control('api-tokens', 'create', 'ci', '--scopes', 'daemon:update'),
  );
  const ca = join(c1.stateDir, 'management.crt');
  local = ['--state-dir', c1.stateDir];
  remote = ['--url', `https://${address}`, '--api-token-file', token, '--ca-file', ca];
});
afterAll(async () => {
  await Promise.all(installers.map((it) => it[Symbol.asyncDispose]()));
  await cluster.close();
});

const update = (target: string[], ...argv: string[]) =>
  runProgram('microctl', [...target, 'update', ...argv]);
const status = async () => JSON.parse(await c1.control('update', 'status', '-f', 'json'));

/** Runs the command from a copy of the program, and deletes the copy once an installation is held, as dpkg would. */
async function startAndHold(...argv: string[]) {
  const folder = join(cluster.directory, 'release');
  for (const name of ['dist/microctl', 'package.json'])
    await cp(join(REPOSITORY, name), join(folder, name), { recursive: true });
  for (const installer of installers) installer.holds = true;
  onTestFinished(release);
  const child = spawn(process.execPath, [join(folder, 'dist/microctl/main.js'), ...argv]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const result = Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]).then(
    ([out, err, [code]]) => ({ out, err, code }),
  );
  const isHeld = () => installers.some((it) => it.status?.phase === 'observing');
  await expect.poll(() => isHeld() || child.exitCode !== null, POLL).toBe(true);
  if (!isHeld()) throw new Error((await result).err);
  await rm(folder, { recursive: true });
  return { child, result };
}

function release(): void {
  for (const installer of installers) installer.holds = false;
}

it('prints the plan of a dry run with escaped notes, and discards it', async () => {
  const { code, out, err } = await update(remote, file, '--dry-run');
  expect(code, err).toBe(0);
  expect(out).toMatch(
    /^Plan for 1.1.0: ready\nRelease notes:\n  Faster\n  \\\w+\[2JSafer\nDry run: /,
  );
  expect(out).toMatch(/^Availability: .*outage[^]*^Rollback: .*\nBackup: /m);
  expect(await status()).toMatchObject({ plan: null, rollout: null });
});

it('installs nothing if the plan is blocked', async () => {
  installers[1].failsToCheck = 'The package needs dnsmasq';
  const { code, out, err } = await update(local, '--yes', file);
  installers[1].failsToCheck = undefined;
  expect(code).toBe(1);
  expect(out).toContain('Problem on c2: The package needs dnsmasq\n');
  expect(err).toContain('nothing was installed');
  expect(installers.flatMap((it) => it.history)).toEqual([]);
});

it('keeps the update running after Ctrl-C, refuses a second one, and cancels the first', async () => {
  const { child, result } = await startAndHold(...local, 'update', file, '--yes');
  child.kill('SIGINT');
  expect(await result).toMatchObject({ code: 130, err: expect.stringContaining('continues') });
  expect(await c1.control('update', 'status')).toContain('Update to 1.1.0: Updating the members');
  // The daemon refuses this upload before it has read the file.
  const large = join(cluster.directory, 'large.update');
  await writeFile(large, '');
  await truncate(large, 1024 ** 3);
  for (const target of [local, remote, local, remote])
    expect((await update(target, large, '--yes')).err).toMatch(/^Error: Cannot upload .* during/);
  expect((await update(remote, 'cancel')).err).toContain('--yes');
  expect((await update(remote, 'cancel', '--yes')).out).toContain('is being rolled back');
  release();
  await expect.poll(status, POLL).toMatchObject({ rollout: { state: 'rolled-back' } });
  expect((await update(local, 'cancel')).err).toContain('No update is planned or running');
});

it("reports a rollback with the member's log, which the support archive omits", async () => {
  installers[0].failsToStart = 'The release is not ready: no zone for customer-4711';
  const { result } = await startAndHold(...remote, 'update', file, '--yes');
  release();
  const { code, err } = await result;
  installers[0].failsToStart = undefined;
  expect(code).toBe(1);
  expect(err).toMatch(
    /Failure on c1: .*customer-4711\nLast log lines:\n(?:  .*\n)+Error: The update to 1.1.0 was rolled back\n$/,
  );
  const archive = join(cluster.directory, 'support.tar.gz');
  await c1.control('support', archive);
  const contents = gunzipSync(await readFile(archive)).toString();
  expect(contents).toMatch(/"member": "c1",\s+"step": "The release is not ready"/);
  expect(contents).not.toMatch(/customer-4711|log of c1/);
});

it('follows the update through the restart of its member, without its own files', async () => {
  const { result } = await startAndHold(...local, 'update', file, '--yes');
  release();
  const { code, out, err } = await result;
  expect(code, err).toBe(0);
  expect(out).toMatch(/The cluster runs 1.1.0.\n$/);
  expect(err.match(/^Update to 1.1.0: Updating the members$/gm)).toHaveLength(1);
  expect(installers[0].history.at(-1)).toBe('1.1.0');
  expect(await c1.control('update', 'status', '-f', 'csv')).toBe('c1,1.1.0,\nc2,1.1.0,\n');
});

it('follows a waiting upgrade with --url', async () => {
  const { code, out, err } = await update(
    remote,
    await updateFile(cluster.directory, '2.0.0'),
    '-y',
  );
  expect(code, err).toBe(0);
  expect(out).toMatch(/There is an outage[^]*The cluster runs 2.0.0/);
});
