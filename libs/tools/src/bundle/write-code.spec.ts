import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FileTree } from './file-tree.js';
import { folderWith, packageAt } from './folder.fixture.js';
import { readModuleGraph } from './module-graph.js';
import { writeCopied } from './write-code.js';

const KEY = `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(64)}\n-----END PRIVATE KEY-----\n`;
/** Exports what it loads by a computed name, which no bundler can follow. */
const loader = (...names) =>
  `module.exports = ${JSON.stringify(names)}.map((name) => require(name));`;
const run = (file) => execFileSync(process.execPath, [file], { encoding: 'utf8' }).trim();

/**
 * Copies the project `app`, and runs the copy without the original. If Node can run the original, both must print the same.
 */
async function copy(
  files,
  { declared = [], external = [], runs = true, main = 'dist/main.js' } = {},
) {
  const root = folderWith({
    'app/package.json': {},
    ...packageAt('node_modules/koffi'),
    ...packageAt('node_modules/@microcluster/cli'),
    ...files,
  });
  const project = join(root, 'app');
  const original = runs ? run(join(project, main)) : undefined;
  const [warn, log] = ['warn', 'log'].map((name) =>
    vi.spyOn(console, name).mockImplementation(() => {}),
  );
  onTestFinished(() => vi.restoreAllMocks());
  const bundle = new FileTree(folderWith());

  const written = await writeCopied(bundle, {
    project: {
      manifest: { dependencies: Object.fromEntries(declared.map((name) => [name, '*'])) },
    },
    settings: { name: 'shop', external },
    graph: await readModuleGraph(project, [join(project, main)]),
    main: join(project, main),
  });

  rmSync(root, { recursive: true });
  const printed = run(join(bundle.root, written.main));
  expect(printed).toBe(original ?? printed);
  const [warnings, notes] = [warn, log].map(({ mock }) =>
    mock.calls.map(([text]) => text.replaceAll(`${root}/`, '')),
  );
  const shipped = (await bundle.files()).filter(
    (file) => !/koffi|@microcluster|shopctl/.test(file),
  );
  return { printed, files: shipped, warnings, notes, root: bundle.root };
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
  const { printed, files, notes } = await copy({
    'app/package.json': { type: 'module', imports: { '#first': './generated/first.js' } },
    'app/dist/main.js': `
      import '#first';
      import 'library';
      import './folder.cjs';
      try { await import('./local.js'); } catch {}
      import { readFileSync } from 'node:fs';
      console.log(readFileSync(new URL('mail/welcome.txt', import.meta.url), 'utf8'));`,
    'app/generated/first.js': "console.log('first');",
    'app/dist/folder.cjs': "require('./mail/');",
    'app/dist/mail/index.json': {},
    'app/dist/.well-known/security.txt': '',
    'app/dist/mail/welcome.txt': 'Welcome',
    'app/dist/main.js.map': '{}',
    'app/dist/earlier/.bundle-files': '',
    'app/dist/earlier/bin/shop': '',
    'app/src/main.ts': '',
    ...packageAt('app/node_modules/library', {}, "console.log('library');"),
  });

  expect(printed).toBe('first\nlibrary\nWelcome');
  expect(notes).toEqual([]);
  expect(files.filter((file) => !file.startsWith('node_modules/'))).toEqual([
    'dist/.well-known/security.txt',
    'dist/folder.cjs',
    'dist/mail/index.json',
    'dist/mail/welcome.txt',
    'dist/main.js',
    'generated/first.js',
    'package.json',
  ]);
});

it('keeps the test keys of a published package, and leaves out the private files of a working folder', async () => {
  const { files, warnings, notes } = await copy({
    'app/dist/main.js': "console.log(require('published'), require('shared'));",
    'app/dist/server.key': KEY,
    ...packageAt('app/node_modules/published'),
    'app/node_modules/published/test/key.pem': KEY,
    'app/node_modules/published/broken': '-> absent',
    'app/node_modules/published/circle': '-> ..',
    'app/node_modules/shared': '-> ../../shared',
    ...packageAt('shared', {}, `module.exports = ${JSON.stringify(KEY)}.length;`),
    'shared/test/key.pem': KEY,
    'app/node_modules/published/.npmrc': '',
    'shared/.env': 'PASSWORD=1',
    'shared/production.env': 'PASSWORD=1',
    'cluster.key': '',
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
    'Warning: Left out shared/production.env: its name is that of a secret or a backup.',
    'Warning: Left out shared/state: shared/state is a state directory.',
    'Warning: Left out shared/test/key.pem: it contains a private key.',
  ]);
  expect(notes).toEqual([expect.stringMatching(/^Copying all of shared\./)]);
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

it('removes the scripts and the credentials from the manifest', async () => {
  const { root } = await copy({
    'app/package.json': `\uFEFF${JSON.stringify({
      version: '1.0.0',
      scripts: { deploy: 'TOKEN=secret deploy' },
      dependencies: { a: 'git+https://user:secret@example.org/a.git' },
    })}`,
    'app/dist/main.js': '',
  });

  expect(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))).toEqual({
    version: '1.0.0',
    dependencies: { a: 'git+https://example.org/a.git' },
  });
});

it.each([
  [[], ['README.md', 'config/default.json', 'mail/a/b.txt']],
  [
    ['shared'],
    [
      '.hidden',
      'README.md',
      'config/default.json',
      'config/live.json',
      'mail/a/b.spec.txt',
      'mail/a/b.txt',
    ],
  ],
])('applies the list "files" of a linked package, with external %j', async (external, expected) => {
  const others = [
    '.hidden',
    'README.md',
    'config/default.json',
    'config/live.json',
    'mail/a/b.spec.txt',
    'mail/a/b.txt',
  ];
  const { files } = await copy(
    {
      'app/dist/main.js': "console.log(require('shared'));",
      'app/node_modules/shared': '-> ../../shared',
      ...packageAt(
        'shared',
        {
          files: ['*.md', './config/', '!config/live.json', 'mail/**/*.{txt,html}', '!*.spec.txt'],
        },
        "module.exports = require('./dist/node_modules/tiny/index.js');",
      ),
      'shared/dist/node_modules/tiny/index.js': 'module.exports = 1;',
      ...Object.fromEntries(others.map((file) => [`shared/${file}`, ''])),
    },
    { external },
  );

  expect(files.filter((file) => !/\.js$|package\.json/.test(file))).toEqual(
    expected.map((file) => `node_modules/shared/${file}`),
  );
});

it('ships the whole package to which a subpath import leads', async () => {
  const { printed } = await copy({
    'app/package.json': { imports: { '#library': 'library' } },
    'app/dist/main.js': "console.log(require('#library')[0].name);",
    ...packageAt('app/node_modules/library', {}, loader('./data.json')),
    'app/node_modules/library/data.json': { name: 'data' },
  });

  expect(printed).toBe('data');
});

/** Prints `1,data` only if the library is not bundled, and is loaded once. */
const LIBRARY = {
  ...packageAt(
    'node_modules/library',
    {},
    "require('./extra.js'); exports.read = () => [loads, require(['./data', 'json'].join('.'))].join();",
  ),
  'node_modules/library/data.json': '"data"',
  'node_modules/library/extra.js': 'globalThis.loads = (globalThis.loads ?? 0) + 1;',
};
const PRINT = "import { read } from 'library'; console.log(read());";
const SHARED = { 'app/node_modules/shared': '-> ../../shared' };

it.each([
  [
    'imports a file outside its folder',
    { 'app/dist/main.js': "import '../../common/print.mjs';", 'common/print.mjs': PRINT },
    'dist/main.js imports ../../common/print.mjs',
  ],
  [
    'omits an extension',
    { 'app/dist/main.js': "import './print';", 'app/dist/print.js': PRINT },
    'dist/main.js imports ./print',
  ],
  [
    "omits the extension of a package's file",
    { 'app/dist/main.js': `import 'library/extra'; ${PRINT}` },
    'dist/main.js imports library/extra',
  ],
  [
    'links a package with TypeScript',
    {
      ...SHARED,
      'app/dist/main.js': "import 'library'; import 'shared';",
      'shared/package.json': { name: 'shared', type: 'module', exports: './index.ts' },
      'shared/index.ts': `export enum Role { Admin }\n${PRINT}`,
    },
    'it includes ../shared/index.ts',
  ],
  [
    'links a package that imports a file outside its folder',
    {
      ...SHARED,
      'app/dist/main.js': "import 'shared';",
      ...packageAt('shared', { type: 'module' }, "import '../common/print.mjs';"),
      'common/print.mjs': PRINT,
    },
    '../shared/index.js imports ../common/print.mjs',
  ],
  ["has its main file at the launcher's path", { 'app/bin/shop': PRINT }, 'it includes bin/shop'],
])('bundles only the own code of a project that %s', async (_, files, reason) => {
  const main = 'app/bin/shop' in files ? 'bin/shop' : undefined;
  const { printed, notes } = await copy(
    { ...LIBRARY, 'app/package.json': { type: 'module' }, ...files },
    { runs: false, main },
  );

  expect(printed).toBe('1,data');
  expect(notes.at(-1)).toContain(`because ${reason}.`);
});
