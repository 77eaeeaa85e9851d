/** A daemon with the embedded engine, on Linux that imitates macOS. */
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

it('rejects a socket path of more than 103 bytes, which Linux accepts', async () => {
  const folder = await temporaryFolder();
  const onMacOs = await daemonIn(folder, 107, likeMacOs());
  onMacOs.spawn();
  await expect.poll(() => onMacOs.log(), { timeout: 30_000 }).toContain('4 bytes too long');

  await (await daemonIn(folder, 107)).start();
});
