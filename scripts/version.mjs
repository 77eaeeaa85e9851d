/**
 * Sets the version of every package: `npm run set-version -- 0.3.0`. Also updates the versions in which the packages
 * and the examples require each other, and the lockfile.
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { exitWithError } from './options.mjs';
import { root } from './setup.mjs';

const VERSION = /^(?:0|[1-9]\d*)(?:\.(?:0|[1-9]\d*)){2}(?:-[\da-z]+(?:\.[\da-z]+)*)?$/i;

const [version = '', ...others] = process.argv.slice(2);
if (!VERSION.test(version) || others.length > 0) {
  exitWithError('Specify one version, such as: npm run set-version -- 1.2.3 or 1.2.3-rc.1');
}

/** Leaves the `file:` specifiers of the root. */
function updateDependencies({ dependencies, devDependencies, peerDependencies }) {
  for (const list of [dependencies, devDependencies, peerDependencies]) {
    for (const [name, range] of Object.entries(list ?? {})) {
      if (name.startsWith('@microcluster/') && !range.startsWith('file:')) list[name] = version;
    }
  }
}

function updatePackage(manifest) {
  manifest.version = version;
  updateDependencies(manifest);
}

// The recipe generates the engine's manifest, with the version of the root.
const names = (await readdir(join(root, 'libs'))).filter((name) => name !== 'engine');
const folders = ['', ...names.map((name) => `libs/${name}`)];
const updates = [
  ...folders.map((folder) => [join(folder, 'package.json'), updatePackage]),
  ...['dns', 'notes'].map((name) => [`examples/${name}/package.json`, updateDependencies]),
  [
    'package-lock.json',
    (lockfile) => {
      lockfile.version = version;
      for (const folder of folders) updatePackage(lockfile.packages[folder]);
    },
  ],
];
for (const [path, update] of updates) {
  const content = JSON.parse(await readFile(join(root, path), 'utf8'));
  update(content);
  await writeFile(join(root, path), `${JSON.stringify(content, undefined, 2)}\n`);
}
console.log(`The packages have version ${version}`);
