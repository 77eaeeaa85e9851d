/**
 * Publishes a release to the registry that npm is configured with: `node scripts/publish.mjs --from DIR --tag v1.2.3`.
 * If it is interrupted, run it again. It skips the packages that the registry has accepted. In a terminal, npm can prompt
 * for your second factor.
 *
 *   --from DIR     the packages from `npm run release`, with the engines of all architectures
 *   --tag TAG      the Git tag of the release, to which the links in the packages point
 *   --registry URL another registry
 *   --provenance   attaches a provenance statement, which only a CI service can sign
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { callersPath, optionsOf, runScript } from './options.mjs';
import { ENGINES } from './release/published-files.mjs';
import { tarballsIn } from './release/tarballs.mjs';
import { run, runOrThrow, tail } from '../libs/engine/support/run.mjs';

/** Each package comes after those that it needs. */
const ORDER = [
  ...ENGINES,
  ...['dqlite', 'nest', 'cli', 'console', 'services', 'testing', 'tools', 'create'].map(
    (name) => `@microcluster/${name}`,
  ),
];
const LOOKUP_TIMEOUT_MS = 60_000;
const UPLOAD_TIMEOUT_MS = 10 * 60_000;
/** npm scans a version before it serves it, which takes about 5 minutes, and 15 or more at peak times. */
const SCAN_TIMEOUT_MS = 45 * 60_000;
const MAX_PAUSE_MS = 30_000;
/** npm's response during the scan. The code E409 is not enough, because npm also uses it for a failed upload. */
const ALREADY_ACCEPTED = /cannot publish over previously staged version/i;

const { from, tag, registry, provenance } = optionsOf(import.meta.filename, {
  from: { type: 'string' },
  tag: { type: 'string' },
  registry: { type: 'string' },
  provenance: { type: 'boolean', default: false },
});
const target = registry === undefined ? [] : ['--registry', registry];
await runScript(async () => {
  if (from === undefined || !/^v\d/.test(tag ?? '')) {
    throw new Error('Specify the release: node scripts/publish.mjs --from DIR --tag v1.2.3');
  }
  const version = tag.slice(1);
  for (const [name, tarball] of await completeRelease(callersPath(from), version)) {
    // npm would install this package without an engine that it cannot find, and report no error.
    if (name === '@microcluster/dqlite') await untilServed(ENGINES, version);
    const isNew = !(await isServed(name, version)) && upload(tarball, version);
    console.log(isNew ? `Published ${name} ${version}` : `${name} ${version} is already published`);
  }
});

/** Returns the names and tarballs in the order of publication. Fails before anything is published. */
async function completeRelease(folder, version) {
  const tarballs = new Map();
  for (const tarball of await tarballsIn(folder)) {
    const manifest = JSON.parse(await runOrThrow('tar', ['-xOf', tarball, 'package/package.json']));
    if (manifest.repository === undefined) {
      throw new Error(`${tarball} is not meant for a registry. Build it with "npm run release"`);
    }
    if (manifest.version !== version) {
      throw new Error(
        `${tarball} does not belong to v${version}. Correct the tag, or run "npm run set-version"`,
      );
    }
    tarballs.set(manifest.name, tarball);
  }
  const missing = ORDER.filter((name) => !tarballs.has(name));
  if (missing.length > 0) {
    throw new Error(
      `${folder} lacks ${missing.join(', ')}. Run "npm run release" on each architecture`,
    );
  }
  return ORDER.map((name) => [name, tarballs.get(name)]);
}

/** Returns false if the registry has accepted this version before. */
function upload(tarball, version) {
  const options = [
    ...(provenance ? ['--provenance'] : []),
    ...(version.includes('-') ? ['--tag', 'next'] : []),
  ];
  // npm prompts for a second factor only if its input and its output are a terminal.
  const terminal = process.stdout.isTTY ? 'inherit' : 'ignore';
  const { status, stderr, error } = spawnSync('npm', ['publish', tarball, ...target, ...options], {
    stdio: [terminal, terminal, 'pipe'],
    encoding: 'utf8',
    timeout: UPLOAD_TIMEOUT_MS,
  });
  if (status === 0) return true;
  if (ALREADY_ACCEPTED.test(stderr)) return false;
  throw new Error(`npm failed:\n${error?.message ?? tail(stderr, 8)}`);
}

async function untilServed(names, version) {
  const end = performance.now() + SCAN_TIMEOUT_MS;
  for (const name of names) {
    for (let ms = 500; !(await isServed(name, version)); ms = Math.min(2 * ms, MAX_PAUSE_MS)) {
      if (performance.now() > end) {
        throw new Error(
          `The registry still does not serve ${name} ${version}. Check whether npm holds it for review, then run this again`,
        );
      }
      console.log(`Waiting until the registry serves ${name} ${version}`);
      await sleep(ms);
    }
  }
}

/** Also returns false if the lookup fails. */
async function isServed(name, version) {
  const args = ['view', `${name}@${version}`, 'version', '--prefer-online', ...target];
  const { code, output } = await run('npm', args, { timeoutMs: LOOKUP_TIMEOUT_MS });
  return code === 0 && output.split('\n').includes(version);
}
