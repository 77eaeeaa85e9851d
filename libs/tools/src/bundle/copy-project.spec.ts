import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { copyProject } from './copy-project.js';
import { FileTree } from './file-tree.js';
import { folderWith, packageAt } from './folder.fixture.js';
import { requirePackage } from './installed-package.js';
import { readModuleGraph } from './module-graph.js';

const KEY = `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(64)}\n-----END PRIVATE KEY-----\n`;
/** Exports what it loads by a computed name, which no bundler can follow. */
const loader = (...names) =>
  `module.exports = ${JSON.stringify(names)}.map((name) => require(name));`;
const run = (file) => execFileSync(process.execPath, [file], { encoding: 'utf8' }).trim();

/** Copies the project `app`, deletes the original, and checks that `app/dist/main.js` prints the same in both. */
async function copy(files, { declared = [], external = [], runs = true } = {}) {
  const root = folderWith({ 'app/package.json': {}, ...packageAt('node_modules/koffi'), ...files });
  const [project, main] = [join(root, 'app'), join(root, 'app/dist/main.js')];
  const expected = runs && run(main);
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const bundle = new FileTree(folderWith());

  const { base } = await copyProject(bundle, {
    graph: await readModuleGraph(project, [main], external),
    entries: [main],
    declared,
    external,
    koffi: requirePackage('koffi', project),
    cliName: 'shopctl',
  });

  rmSync(root, { recursive: true });
  const printed = runs && run(join(bundle.root, relative(base, main)));
  expect(printed).toBe(expected);
  const warnings = warn.mock.calls.map(([text]) => text.replaceAll(`${root}/`, ''));
  return { printed, files: await bundle.files(), warnings };
}

it('ships the production packages with their installed optional peers, and no others', async () => {
  const { printed, files } = await copy(
    {
      'app/dist/main.js': "console.log(require('types').join());",
      ...packageAt(
        'app/node_modules/types',
        {
          optionalDependencies: { 'types-darwin': '1' },
          peerDependencies: { validator: '1', absent: '1' },
          peerDependenciesMeta: { validator: { optional: true }, absent: { optional: true } },
        },
        loader('validator', 'transport'),
      ),
      ...packageAt('node_modules/validator'),
      ...packageAt('app/node_modules/transport'),
      ...packageAt('app/node_modules/linter'),
    },
    { declared: ['transport', 'absent'] },
  );

  expect(printed).toBe('validator@1,transport@1');
  expect(files.join()).not.toContain('linter');
});

it('ships what a package imports without declaring it, also beside files that only Node can load', async () => {
  const { printed } = await copy({
    'app/dist/main.js': "console.log(require('client'));",
    ...packageAt(
      'app/node_modules/client',
      {},
      `if (false) require('./addon.node'); if (false) require('./other-runtime.js');
      module.exports = [require('undeclared'), require('.generated/client')].join();`,
    ),
    'app/node_modules/client/addon.node': '\x7fELF\0',
    'app/node_modules/client/other-runtime.js': 'not JavaScript',
    'app/node_modules/.generated/client/index.js': loader('./model.json'),
    'app/node_modules/.generated/client/model.json': '"generated"',
    ...packageAt('app/node_modules/undeclared'),
  });

  expect(printed).toBe('undeclared@1,generated');
});

it("gives each package its version, and loads a shared one once, from pnpm's layout", async () => {
  const store = 'app/node_modules/.pnpm';
  const dependent = (name, version) => ({
    ...packageAt(
      `${store}/${name}/node_modules/${name}`,
      { dependencies: { core: '*' } },
      loader('core'),
    ),
    [`${store}/${name}/node_modules/core`]: `-> ../../core@${version}/node_modules/core`,
    [`app/node_modules/${name}`]: `-> .pnpm/${name}/node_modules/${name}`,
  });
  const core = (version) =>
    packageAt(
      `${store}/core@${version}/node_modules/core`,
      { dependencies: { a: '1' } },
      `console.log('loaded ${version}'); module.exports = ${version};`,
    );
  const { printed } = await copy({
    'app/dist/main.js':
      "console.log([require('a'), require('b'), require('c'), require('core')].join());",
    'app/node_modules/core': '-> .pnpm/core@1/node_modules/core',
    ...core(1),
    ...core(2),
    ...dependent('a', 2),
    ...dependent('b', 2),
    ...dependent('c', 1),
  });

  expect(printed).toBe('loaded 2\nloaded 1\n2,2,1,1');
});

it("runs the project's modules unchanged and in their order, with the files beside them", async () => {
  const { printed, files } = await copy({
    'app/package.json': { type: 'module', imports: { '#first': './generated/first.js' } },
    'app/dist/main.js': `
      import '#first';
      import 'library';
      import { readFileSync } from 'node:fs';
      console.log(readFileSync(new URL('mail/welcome.txt', import.meta.url), 'utf8'));`,
    'app/generated/first.js': "console.log('first');",
    'app/dist/mail/welcome.txt': 'Welcome',
    'app/dist/main.js.map': '{}',
    'app/dist/earlier/.bundle-files': '',
    'app/dist/earlier/bin/shop': '',
    'app/src/main.ts': '',
    ...packageAt('app/node_modules/library', {}, "console.log('library');"),
  });

  expect(printed).toBe('first\nlibrary\nWelcome');
  expect(files.filter((file) => !file.startsWith('node_modules/'))).toEqual([
    'dist/mail/welcome.txt',
    'dist/main.js',
    'generated/first.js',
    'package.json',
  ]);
});

it('keeps the test keys of a published package, and leaves out the private files of a working folder', async () => {
  const { files, warnings } = await copy({
    'app/dist/main.js': "console.log(require('published'), require('shared'));",
    'app/dist/server.key': KEY,
    ...packageAt('app/node_modules/published'),
    'app/node_modules/published/test/key.pem': KEY,
    'app/node_modules/published/broken': '-> absent',
    'app/node_modules/published/circle': '-> ..',
    'app/node_modules/shared': '-> ../../shared',
    ...packageAt('shared', {}, `module.exports = ${JSON.stringify(KEY)}.length;`),
    'shared/test/key.pem': KEY,
    'shared/.env': 'PASSWORD=1',
    'shared/state/node.lock': '',
    'shared/template.txt': '',
  });

  expect(files.filter((file) => !/koffi|package\.json/.test(file))).toEqual([
    'dist/main.js',
    'node_modules/published/index.js',
    'node_modules/published/test/key.pem',
    'node_modules/shared/index.js',
    'node_modules/shared/template.txt',
  ]);
  expect(warnings).toEqual([
    'Warning: Left out app/dist/server.key: it contains a private key.',
    expect.stringMatching(/^Warning: Left out shared\/state: .* is a state directory/),
    'Warning: Left out shared/test/key.pem: it contains a private key.',
  ]);
});

it.each([
  [[], false],
  [['shared'], true],
])('applies the list "files" of a linked package, with external %j', async (external, isWhole) => {
  const { files } = await copy(
    {
      'app/dist/main.js': "console.log(require('shared'));",
      'app/node_modules/shared': '-> ../../shared',
      ...packageAt('shared', { files: ['./templates/*.txt', '!**/*.spec.js'] }),
      'shared/templates/mail.txt': '',
      'shared/src/index.ts': '',
    },
    { external },
  );

  expect(files).toContain('node_modules/shared/templates/mail.txt');
  expect(files.includes('node_modules/shared/src/index.ts')).toBe(isWhole);
});

it('keeps the relative positions of folders that import from each other by path', async () => {
  const { printed, files } = await copy({
    'package.json': {},
    'app/dist/main.js': "console.log(require('../../common/index.js'), require('shared'));",
    'common/index.js': "module.exports = require('util-a');",
    'common/unused.js': '',
    ...packageAt('node_modules/util-a'),
    'node_modules/shared': '-> ../shared',
    ...packageAt('shared', {}, "module.exports = require('../common/index.js');"),
  });

  expect(printed).toBe('util-a@1 util-a@1');
  expect(files).not.toContain('common/unused.js');
});

it('ships a linked package that contains the project', async () => {
  const { files } = await copy({
    'app/dist/main.js': "console.log(require('outer'));",
    'app/notes.txt': '',
    'app/node_modules/outer': '-> ../..',
    'package.json': { name: 'outer' },
    'index.js': "module.exports = 'outer';",
  });

  expect(files.filter((file) => file.includes('app/') || file.includes('notes'))).toEqual([]);
});

it('keeps a linked package with TypeScript outside node_modules, where Node would reject it', async () => {
  const { files } = await copy(
    {
      'app/dist/main.js': "require('shared');",
      'app/node_modules/shared': '-> ../../shared',
      'shared/package.json': { name: 'shared', main: 'index.ts' },
      'shared/index.ts': 'export const limit: number = 1;',
    },
    { runs: false },
  );

  expect(files).toEqual(expect.arrayContaining(['node_modules/shared', 'shared/index.ts']));
});
