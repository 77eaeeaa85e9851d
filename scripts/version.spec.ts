import { cp, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../libs/engine/support/folder.fixture.js';
import { root } from './setup.mjs';
import { run } from '../libs/engine/support/run.mjs';

const libraries = (await readdir(join(root, 'libs'))).filter((name) => name !== 'engine');
const MANIFESTS = [
  'package.json',
  'package-lock.json',
  'examples/dns/package.json',
  'examples/notes/package.json',
  ...libraries.map((name) => `libs/${name}/package.json`),
];

const manifestsIn = (folder) =>
  Promise.all(MANIFESTS.map((it) => readFile(join(folder, it), 'utf8')));

async function copyOfClone() {
  const cwd = await temporaryFolder();
  for (const path of [...MANIFESTS, 'scripts', 'libs/engine']) {
    await cp(join(root, path), join(cwd, path), { recursive: true });
  }
  const setVersion = (version) => run(process.execPath, ['scripts/version.mjs', version], { cwd });
  return { cwd, setVersion };
}

it('sets the version of our packages wherever it appears, and changes nothing else', async () => {
  const { cwd, setVersion } = await copyOfClone();
  const original = await manifestsIn(root);
  const { version } = JSON.parse(original[0]);

  expect(await setVersion('9.8.7-rc.1')).toMatchObject({ code: 0 });

  const changed = await manifestsIn(cwd);
  expect(changed.filter((text) => !text.includes('"9.8.7-rc.1"'))).toEqual([]);
  expect(changed.join().match(/"@microcluster\/\w+": "(?!file:|9\.8\.7-rc\.1").*/g)).toBeNull();
  expect(changed.map((text) => text.replaceAll('9.8.7-rc.1', version))).toEqual(original);
});

it('rejects a tag in place of a version', async () => {
  const { cwd, setVersion } = await copyOfClone();

  expect(await setVersion('v1.2.3')).toEqual({
    code: 1,
    output: expect.stringContaining('one version'),
  });
  expect(await manifestsIn(cwd)).toEqual(await manifestsIn(root));
});
