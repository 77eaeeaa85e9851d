/** What our programs say on a machine that cannot run them. The tests replace `process.platform`. */
import { cp, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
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

const needsLinux = (platform: string) =>
  `Microcluster needs Linux, but this system is ${platform}; use WSL 2 or a development container`;
const BUNDLE = ['libs/tools/dist/main.js', 'bundle', '--out', 'FOLDER'];
const DEB = ['libs/tools/dist/main.js', 'deb', '--out', 'FOLDER'];

it.each([
  ['win32', 'npm run setup', ['scripts/setup.mjs'], needsLinux('win32')],
  ['win32', 'npm run build', ['scripts/build.mjs'], needsLinux('win32')],
  [
    'win32',
    'the generator',
    ['libs/create/dist/main.js', '--no-install', 'FOLDER'],
    needsLinux('win32'),
  ],
  ['win32', 'microcluster dev', ['libs/tools/dist/main.js', 'dev'], needsLinux('win32')],
  ['win32', 'microcluster bundle', BUNDLE, needsLinux('win32')],
  ['win32', 'microcluster deb', DEB, needsLinux('win32')],
  ['win32', 'a daemon', [DAEMON, '--state-dir', 'FOLDER'], needsLinux('win32')],
  ['darwin', 'npm test', ['scripts/test.mjs', 'FOLDER'], 'own tests need Linux'],
  ['darwin', 'npm run engine', ['scripts/engine.mjs'], 'needs Linux'],
  ['darwin', 'microcluster bundle', BUNDLE, 'Run it in CI or in a development container'],
  ['darwin', 'microcluster deb', DEB, 'Run it in CI or in a development container'],
  ['darwin', 'a daemon', [DAEMON, '--state-dir', 'FOLDER'], 'MICROCLUSTER_ENGINE=sqlite'],
])(
  'on %s, %s fails with one message, and writes nothing',
  async (platform, _name, args, advice) => {
    const folder = await temporaryFolder();
    const script = await runOn(platform, ...args.map((arg) => (arg === 'FOLDER' ? folder : arg)));

    expect(await script.code, script.output()).toBe(1);
    expect(script.output()).toMatch(/^Error: .*\n$/);
    expect(script.output()).toContain(advice);
    expect(await readdir(folder)).toEqual([]);
  },
);

it.each(['darwin', 'win32'])(
  'on %s, @microcluster/dqlite gives the same advice',
  async (platform) => {
    const script = await runOn(platform, '--input-type=module', '-e', `${DQLITE} findLibrary();`);

    expect(await script.code).toBe(1);
    expect(script.output()).toContain(needsLinux(platform));
  },
);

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
