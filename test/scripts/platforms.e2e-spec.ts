/** What our programs say on a machine that cannot run them. The tests replace `process.platform`. */
import { cp, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { REPOSITORY } from '../support/programs.js';
import { startScript } from './script.js';

const DAEMON = 'dist/microd/main.js';
const DQLITE = "const { findLibrary } = await import('@microcluster/dqlite');";

/** Loads koffi first, because its binary is for the real platform. */
function runOn(platform: string, ...args: string[]) {
  const code = `
    import { createRequire } from 'node:module';
    createRequire(process.cwd() + '/')('koffi');
    Object.defineProperty(process, 'platform', { value: '${platform}' });`;
  return startScript('--import', `data:text/javascript,${encodeURIComponent(code)}`, ...args);
}

describe.each(['darwin', 'win32'])('on %s', (platform) => {
  const message =
    `Microcluster needs Linux, but this system is ${platform}; ` +
    'use WSL 2 or a development container (see docs/install.md#macos-and-windows)';

  it.each([
    ['npm run setup', ['scripts/setup.mjs']],
    ['npm run build', ['scripts/build.mjs']],
    ['the generator', ['libs/create/dist/main.js', '--no-install', 'FOLDER']],
    ['microcluster dev', ['libs/tools/dist/main.js', 'dev']],
    ['microcluster bundle', ['libs/tools/dist/main.js', 'bundle', '--out', 'FOLDER']],
    ['microcluster deb', ['libs/tools/dist/main.js', 'deb', '--out', 'FOLDER']],
    ['a daemon', [DAEMON, '--state-dir', 'FOLDER']],
  ])('%s fails with one message, and writes nothing', async (_name, args) => {
    const folder = await temporaryFolder();
    const script = await runOn(platform, ...args.map((arg) => (arg === 'FOLDER' ? folder : arg)));

    expect(await script.code, script.output()).toBe(1);
    expect(script.output()).toBe(`Error: ${message}\n`);
    expect(await readdir(folder)).toEqual([]);
  });

  it('@microcluster/dqlite gives the same advice', async () => {
    const script = await runOn(platform, '--input-type=module', '-e', `${DQLITE} findLibrary();`);

    expect(await script.code).toBe(1);
    expect(script.output()).toContain(message);
  });
});

it('does not reject a member on the embedded engine on macOS', async () => {
  const engine = "data:text/javascript,process.env.MICROCLUSTER_ENGINE='sqlite'";
  const state = await temporaryFolder();
  const daemon = await runOn('darwin', '--import', engine, DAEMON, '--state-dir', state);

  await expect.poll(() => readdir(state), { timeout: 30_000 }).toContain('control.socket');
  daemon.child.kill();
  expect(await daemon.code, daemon.output()).toBe(0);
});

it("names the optional dependencies if koffi's binary is missing", async () => {
  const folder = await temporaryFolder();
  await cp(join(REPOSITORY, 'dist/microd'), folder, { recursive: true });
  await cp(join(REPOSITORY, 'package.json'), join(folder, 'package.json'));
  await mkdir(join(folder, 'node_modules'));
  await cp(join(REPOSITORY, 'node_modules/koffi'), join(folder, 'node_modules/koffi'), {
    recursive: true,
  });

  const daemon = await startScript(join(folder, 'main.js'), '--state-dir', join(folder, 'state'));

  expect(await daemon.code).toBe(1);
  expect(daemon.output()).toMatch(/^Error: .*koffi.*--omit=optional/m);
  expect(daemon.output()).not.toMatch(/^ +at /m);
});
