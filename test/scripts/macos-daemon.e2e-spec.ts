/** A daemon with the embedded engine, on Linux that imitates macOS. */
import { execFileSync } from 'node:child_process';
import { readFile, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { freeAddresses } from '../support/addresses.js';
import { Daemon } from '../support/daemon.js';
import { likeMacOs } from '../support/like-macos.js';

/** @param socketBytes the length of the control socket's path */
async function daemonIn(folder: string, socketBytes: number, env = {}): Promise<Daemon> {
  const [address = ''] = await freeAddresses(1);
  const daemon = new Daemon({
    name: 'n1',
    address,
    stateDir: `${folder}/`.padEnd(socketBytes - '/control.socket'.length, 's'),
    logFile: join(await temporaryFolder(), 'log'),
    engine: 'sqlite',
    env,
  });
  onTestFinished(() => daemon.kill());
  return daemon;
}

it('serves, locks its state directory, and restarts after a kill', async () => {
  const folder = await temporaryFolder();
  const daemon = await daemonIn(folder, 103, likeMacOs());
  await daemon.start();
  await daemon.bootstrap();
  await daemon.control('sql', 'CREATE TABLE notes (text TEXT)');

  const second = await daemonIn(folder, 103, likeMacOs());
  second.spawn();
  await expect.poll(() => second.log(), { timeout: 30_000 }).toContain('is already running');

  await daemon.kill();
  await daemon.start();
  await daemon.control('waitready');
  expect(await daemon.control('sql', 'SELECT count(*) + 41 FROM notes')).toContain('41');
});

it('passes the doctor, and restores a backup from a pipe without leaving a copy', async () => {
  const [folder, TMPDIR] = [await temporaryFolder(), await temporaryFolder()];
  const [backup, pipe] = [join(folder, 'backup.mcb'), join(folder, 'pipe')];
  const daemon = await daemonIn(folder, 103, { ...likeMacOs(), TMPDIR });
  await daemon.start();
  await daemon.bootstrap();
  await daemon.control('backup', backup);
  execFileSync('mkfifo', [pipe]);

  const written = writeFile(pipe, await readFile(backup));
  await daemon.control('restore', pipe, '--yes');
  await written;

  expect((await readdir(TMPDIR)).filter((name) => name.startsWith('backup-'))).toEqual([]);
  for (const command of ['status', 'doctor'])
    expect((await daemon.tryControl(command)).out).toMatch(/^(?!.*(?:ENOENT|\/proc|Linux)).*n1/s);
});

it('rejects a socket path of more than 103 bytes, which Linux accepts', async () => {
  const folder = await temporaryFolder();
  const onMacOs = await daemonIn(folder, 107, likeMacOs());
  onMacOs.spawn();
  await expect.poll(() => onMacOs.log(), { timeout: 30_000 }).toContain('4 bytes too long');

  await (await daemonIn(folder, 107)).start();
});
