/**
 * Publishes a release to the registry that npm is configured with: `node scripts/publish.mjs --from DIR --tag v1.2.3`.
 * If it is interrupted, run it again. It skips the packages that the registry already has.
 *
 *   --from DIR     the packages from `npm run release`, with the engines of all architectures
 *   --tag TAG      the Git tag of the release, to which the links in the packages point
 *   --provenance   attaches a provenance statement, which only a CI service can sign
 */
import { optionsOf } from './options.mjs';
import { ENGINES } from './release/published-files.mjs';
import { callersPath, tarballsIn } from './release/tarballs.mjs';
import { run, runOrThrow } from './setup/run.mjs';

/** Each package comes after those that it needs. npm would skip a missing engine without an error. */
const ORDER = [
  ...ENGINES,
  ...['dqlite', 'nest', 'cli', 'console', 'services', 'testing', 'tools', 'create'].map(
    (name) => `@microcluster/${name}`,
  ),
];
const LOOKUP_TIMEOUT_MS = 60_000;

const { from, tag, provenance } = optionsOf(import.meta.filename, {
  from: { type: 'string' },
  tag: { type: 'string' },
  provenance: { type: 'boolean', default: false },
});
try {
  if (from === undefined || !/^v\d/.test(tag ?? '')) {
    throw new Error('Specify the release: node scripts/publish.mjs --from DIR --tag v1.2.3');
  }
  const version = tag.slice(1);
  const options = [
    ...(provenance ? ['--provenance'] : []),
    ...(version.includes('-') ? ['--tag', 'next'] : []),
  ];
  for (const [name, tarball] of await completeRelease(callersPath(from), version)) {
    if (await isPublished(name, version)) {
      console.log(`${name} ${version} is already published`);
    } else {
      await runOrThrow('npm', ['publish', tarball, ...options]);
      console.log(`Published ${name} ${version}`);
    }
  }
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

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

/** If the lookup fails for another reason, `npm publish` reports it. */
async function isPublished(name, version) {
  const args = ['view', `${name}@${version}`, 'version', '--prefer-online'];
  const { code, output } = await run('npm', args, { timeoutMs: LOOKUP_TIMEOUT_MS });
  return code === 0 && output.split('\n').includes(version);
}
