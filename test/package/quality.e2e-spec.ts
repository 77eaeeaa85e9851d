/** Checks the packages with publint and attw, and checks their imports and public types. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { publint } from 'publint';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { REPOSITORY } from '../support/programs.js';
import { anysIn, requirementsOf, undeclaredImports } from './quality.js';

const LIBRARIES = [
  'libs/cli',
  'libs/console',
  'libs/dqlite',
  'libs/microcluster',
  'libs/services',
  'libs/testing',
];
const TIMEOUT_MS = 180_000;

const manifestSchema = z.object({
  exports: z.record(z.string(), z.union([z.string(), z.object({ types: z.string() })])),
});
const lockfileSchema = z.object({
  packages: z.record(z.string(), z.object({ hasInstallScript: z.boolean().optional() })),
});

/** The declaration files of a package's entry points. */
function entryTypes(folder: string): string[] {
  const text = readFileSync(join(REPOSITORY, folder, 'package.json'), 'utf8');
  const targets = Object.values(manifestSchema.parse(JSON.parse(text)).exports);
  return targets.flatMap((target) =>
    typeof target === 'string' ? [] : [join(folder, target.types)],
  );
}

let tarballs: string;

beforeAll(() => {
  tarballs = mkdtempSync(join(tmpdir(), 'microcluster-quality-'));
  // The `prepack` scripts would rebuild while other tests use the build.
  const args = ['pack', '--workspaces', '--ignore-scripts', '--pack-destination', tarballs];
  execFileSync('npm', args, { cwd: REPOSITORY, stdio: 'pipe', timeout: TIMEOUT_MS });
});

afterAll(() => rmSync(tarballs, { recursive: true }));

function tarballOf(folder: string): string {
  const { name, version } = JSON.parse(
    readFileSync(join(REPOSITORY, folder, 'package.json'), 'utf8'),
  );
  return join(tarballs, `${name.slice(1).replace('/', '-')}-${version}.tgz`);
}

async function lint(folder: string): Promise<unknown[]> {
  const tarball = new Uint8Array(readFileSync(tarballOf(folder))).buffer;
  return (await publint({ pack: { tarball }, strict: true })).messages;
}

describe.each(LIBRARIES)('the package in %s', (folder) => {
  it('passes publint', async () => {
    expect(await lint(folder)).toEqual([]);
  });

  it('has correct types for every module resolution', () => {
    // The package is ESM only. Supported versions of Node can also `require` it.
    const { status, stdout } = spawnSync(
      join(REPOSITORY, 'node_modules/.bin/attw'),
      [tarballOf(folder), '--profile', 'esm-only', '--no-emoji', '--no-color'],
      { encoding: 'utf8', timeout: TIMEOUT_MS },
    );
    expect(status, stdout).toBe(0);
  });

  it('declares what it imports', () => {
    expect(undeclaredImports(folder)).toEqual([]);
  });

  it('has no any in its public types', () => {
    expect(anysIn(entryTypes(folder))).toEqual([]);
  });
});

it.each([...LIBRARIES, 'libs/create', 'libs/tools'])(
  'the source maps of %s contain their sources, which are not packed',
  (folder) => {
    const dist = join(REPOSITORY, folder, 'dist');
    const maps = readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter((file) =>
      file.endsWith('.map'),
    );

    expect(maps).not.toEqual([]);
    expect(
      maps.filter((file) => !JSON.parse(readFileSync(join(dist, file), 'utf8')).sourcesContent),
    ).toEqual([]);
  },
);

describe.each(['libs/create', 'libs/tools'])('the executable in %s', (folder) => {
  it('passes publint', async () => {
    expect(await lint(folder)).toEqual([]);
  });

  it('declares what it imports', () => {
    expect(undeclaredImports(folder)).toEqual([]);
  });
});

it("the root manifest lists the packages' dependencies, so that npm can install it from a git URL", () => {
  expect(requirementsOf('.')).toEqual(expect.arrayContaining(LIBRARIES.flatMap(requirementsOf)));
});

it('an installation from a git URL runs only two install scripts, and neither compiles', () => {
  const { packages } = lockfileSchema.parse(
    JSON.parse(readFileSync(join(REPOSITORY, 'package-lock.json'), 'utf8')),
  );
  const withScript = Object.entries(packages).filter(([, entry]) => entry.hasInstallScript);

  // `scarfSettings` disables Scarf's script, and koffi's finds its prebuilt binary.
  expect(withScript.map(([path]) => path)).toEqual([
    'node_modules/@scarf/scarf',
    'node_modules/koffi',
  ]);
});

it('the search for any finds one', () => {
  expect(() => anysIn(['libs/nothing/dist/index.d.ts'])).toThrow('not built');
  const [found = ''] = anysIn(['node_modules/typescript/lib/typescript.d.ts']);
  expect(found).toContain('any');
});

it('all packages share the version, the license and the Node range of the repository', () => {
  const read = (...path) => readFileSync(join(REPOSITORY, ...path), 'utf8');
  const { version, license, engines } = JSON.parse(read('package.json'));
  // The recipe generates the manifest of the engine's package, which has libdqlite's license.
  for (const name of readdirSync(join(REPOSITORY, 'libs')).filter((it) => it !== 'engine')) {
    const manifest = JSON.parse(read('libs', name, 'package.json'));
    expect(manifest, name).toMatchObject({ version, license, engines });
    expect(read('libs', name, 'LICENSE'), name).toBe(read('LICENSE'));
    const required = Object.entries({ ...manifest.dependencies, ...manifest.peerDependencies });
    const mismatched = required.filter(
      ([it, range]) => it.startsWith('@microcluster/') && range !== version,
    );
    expect(mismatched, name).toEqual([]);
  }
});
