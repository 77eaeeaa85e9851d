/** Runs the real linter, with the repository's configuration, on a tree of its own. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LAYERS } from './layers.mjs';

const root = join(import.meta.dirname, '../..');
const SOURCE = 'libs/microcluster/src';
const CASES = [
  ['operations/compaction/a.ts', "export * from '../../module/a.js';", ['layers']],
  ['cluster/join/deep/a.ts', "import type { A } from '../../start/a.js';", ['layers']],
  ['state/a.ts', "export type A = import('../index.js').A;", ['layers']],
  ['state/b.ts', "await import('../client/a.js');", ['layers']],
  ['operations/unlisted/a.ts', 'export const a = 1;', ['layers']],
  ['state-2/a.ts', 'export const a = 1;', ['layers']],
  ['client/c.ts', "import { freemem as free } from 'node:os';", ['container-memory']],
  ['client/d.ts', 'export const bytes = os.totalmem();', ['container-memory']],
  ['client/e.ts', "signal?.addEventListener('abort', end);", ['abort-handlers']],
  ['client/f.ts', "fail('Install it (see docs/install.md)');", ['no-manual-pages']],
  ['client/g.ts', 'fail(`${reason}. See the guide "Upgrade"`);', ['no-manual-pages']],
  ['client/h.ts', "/** See docs/install.md. */ read('LICENSE.md');", []],
  ['module/b.ts', "export { a } from '../state/c.js';", []],
  ['state/a.spec.ts', "import '../module/a.js';", []],
] as const;
let tree, diagnostics;

beforeAll(() => {
  tree = mkdtempSync(join(tmpdir(), 'microcluster-lint-'));
  for (const path of ['.oxlintrc.json', 'scripts/lint'])
    cpSync(join(root, path), join(tree, path), { recursive: true });
  for (const [file, code] of CASES) {
    mkdirSync(dirname(join(tree, SOURCE, file)), { recursive: true });
    writeFileSync(join(tree, SOURCE, file), code);
  }
  const linter = join(root, 'node_modules/.bin/oxlint');
  const { stdout } = spawnSync(linter, ['--format=json', 'libs'], { cwd: tree, timeout: 60_000 });
  ({ diagnostics } = JSON.parse(String(stdout)));
});
afterAll(() => rmSync(tree, { recursive: true }));

it.each(CASES)('%s with `%s` breaks the rules %j', (file, _, rules) => {
  const broken = diagnostics
    .filter(({ filename }) => filename === `${SOURCE}/${file}`)
    .flatMap(({ code }) => /^microcluster\((.+)\)$/.exec(code)?.[1] ?? []);

  expect(broken).toEqual(rules);
});

it('every listed layer exists', () => {
  const paths = Object.entries(LAYERS).flatMap(([folder, layers]) =>
    layers.flat().map((name) => join(root, folder, name)),
  );

  expect(paths.filter((path) => !existsSync(path))).toEqual([]);
});
