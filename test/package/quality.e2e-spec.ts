/** What the field's own tools say of the packages, and that their types hide nothing. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { publint } from 'publint';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { REPOSITORY } from '../support/programs.js';
import { anysIn, requirementsOf, undeclaredImports } from './quality.js';

const LIBRARIES = ['libs/cli', 'libs/dqlite', 'libs/microcluster', 'libs/testing'];
const LIMIT_MS = 180_000;

const manifestSchema = z.object({
  exports: z.record(z.string(), z.union([z.string(), z.object({ types: z.string() })])),
});
const lockfileSchema = z.object({
  packages: z.record(z.string(), z.object({ hasInstallScript: z.boolean().optional() })),
});

/** The declarations that a package lets its users see. */
function entryTypes(folder: string): string[] {
  const text = readFileSync(join(REPOSITORY, folder, 'package.json'), 'utf8');
  const targets = Object.values(manifestSchema.parse(JSON.parse(text)).exports);
  return targets.flatMap((target) =>
    typeof target === 'string' ? [] : [join(folder, target.types)],
  );
}

describe.each(LIBRARIES)('the package in %s', (folder) => {
  it('has no fault that publint knows', async () => {
    const { messages } = await publint({ pkgDir: join(REPOSITORY, folder), strict: true });
    expect(messages).toEqual([]);
  });

  it('has types that are right for every way to import it', () => {
    // It is ESM alone, which newer versions of Node load for CommonJS as well.
    const { status, stdout } = spawnSync(
      join(REPOSITORY, 'node_modules/.bin/attw'),
      ['--pack', '.', '--profile', 'esm-only', '--no-emoji', '--no-color'],
      {
        cwd: join(REPOSITORY, folder),
        // Its `prepack` would build while other tests run from the build.
        env: { ...process.env, npm_config_ignore_scripts: 'true' },
        encoding: 'utf8',
        timeout: LIMIT_MS,
      },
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

it('the root asks for what the packages need, so that npm can install it from a git URL', () => {
  expect(requirementsOf('.')).toEqual(expect.arrayContaining(LIBRARIES.flatMap(requirementsOf)));
});

it('an installation from a git URL runs no install scripts but two that compile nothing', () => {
  const { packages } = lockfileSchema.parse(
    JSON.parse(readFileSync(join(REPOSITORY, 'package-lock.json'), 'utf8')),
  );
  const withScript = Object.entries(packages).filter(([, entry]) => entry.hasInstallScript);

  // That of Scarf is turned off by `scarfSettings`; that of koffi finds its binary installed.
  expect(withScript.map(([path]) => path)).toEqual([
    'node_modules/@scarf/scarf',
    'node_modules/koffi',
  ]);
});

it('an any would be found', () => {
  expect(() => anysIn(['libs/nothing/dist/index.d.ts'])).toThrow('not built');
  const [found = ''] = anysIn(['node_modules/typescript/lib/typescript.d.ts']);
  expect(found).toContain('any');
});
