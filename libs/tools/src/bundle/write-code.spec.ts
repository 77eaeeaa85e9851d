import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FileTree } from './file-tree.js';
import { folderWith, packageAt } from './folder.fixture.js';
import { packageOf } from './installed-package.js';
import { readModuleGraph } from './module-graph.js';
import { packageFiles } from './shipped-files.js';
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
  { declared = [], external = [], assets = [], runs = true, main = 'dist/main.js' } = {},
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
  for (const asset of assets) await bundle.copy(join(project, asset), asset);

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
      import './local.strategy.js';
      import data from './mail/index.json' with { type: 'json' };
      try { await import('./local.js'); } catch {}
      import { readFileSync } from 'node:fs';
      console.log(readFileSync(new URL('mail/welcome.txt', import.meta.url), 'utf8'));`,
    'app/generated/first.js': "console.log('first');",
    'app/dist/folder.cjs': "require('./mail/');",
    'app/dist/local.strategy.js': '',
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
    'dist/local.strategy.js',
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

it('removes the scripts and the credentials from the manifest, and from an imported copy of it', async () => {
  const kept = { version: '1.0.0', sentryDsn: 'https://public@example.org/1' };
  const urls = {
    api: 'https://example.org:8443?to=a@example.com',
    sql: 'sqlserver://db:1433;user=a@db',
    variablePort: 'https://example.org:${PORT}?to=a@example.com',
    ipv6: 'http://[::1]:3000?to=a@example.com',
    list: 'http://localhost:3000,ops@example.com',
    template: 'postgres://${USER}:${PASSWORD}@example.org',
  };
  const manifest = {
    ...kept,
    scripts: { deploy: 'TOKEN=secret deploy' },
    config: { db: 'postgres://user:s;e#c?r@et@example.org?as=a@b', ...urls },
    dependencies: { a: 'git+https://secret@example.org/a.git' },
  };
  const { root, warnings } = await copy({
    'app/package.json': `\uFEFF${JSON.stringify(manifest)}`,
    'app/dist/package.json': manifest,
    'app/dist/main.js': "require('./package.json');",
  });

  for (const file of ['package.json', 'dist/package.json']) {
    expect(JSON.parse(readFileSync(join(root, file), 'utf8'))).toEqual({
      ...kept,
      config: { db: 'postgres://example.org?as=a@b', ...urls },
      dependencies: { a: 'git+https://example.org/a.git' },
    });
    expect(warnings).toContain(`Warning: Removed the credentials from the URLs in app/${file}.`);
  }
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
    'imports JSON without an attribute',
    { 'app/dist/main.js': `import data from './data.json'; ${PRINT}`, 'app/dist/data.json': {} },
    'dist/main.js imports ./data.json',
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

const OUTSIDE = { 'app/package.json': { type: 'module' }, 'common/empty.mjs': '' };
const printing = (name, type, code = '') =>
  packageAt(`node_modules/${name}`, { type, main: 'index.js' }, `console.log('${name}'); ${code}`);

it('loads the packages of bundled code in the order of its imports', async () => {
  const { printed, notes } = await copy({
    ...OUTSIDE,
    'app/dist/main.js': `
      import './first.js';
      import 'commonjs';
      import fallback, * as all from 'modern';
      import { count, increment } from 'modern';
      import * as dual from 'dual';
      import './last.js';
      import '../../common/empty.mjs';
      increment();
      console.log(fallback, count, all.count, Object.values(dual).join(), (await import('dual')).value);`,
    'app/dist/first.js': "console.log('first');",
    'app/dist/last.js': "console.log('last');",
    ...printing('commonjs'),
    ...printing(
      'modern',
      'module',
      `export let count = 0; export const increment = () => count++; export default 'default';
      export { increment as 'module.exports' };`,
    ),
    'node_modules/dual/package.json': {
      name: 'dual',
      exports: { import: './index.mjs', require: './index.js' },
    },
    'node_modules/dual/index.mjs': "export const value = 'imported';",
    'node_modules/dual/index.js': "exports.value = 'required';",
  });

  expect(printed).toBe('first\ncommonjs\nmodern\nlast\ndefault 1 1 imported imported');
  expect(notes).toEqual([expect.stringContaining('Bundling your own code')]);
});

it('applies the loader hooks that bundled code registers before it imports the application', async () => {
  const hooks = `export const load = (url, context, next) => url.endsWith('/modern/index.js')
    ? { format: 'module', source: 'console.log("hooked")', shortCircuit: true } : next(url, context);`;
  const { printed } = await copy({
    ...OUTSIDE,
    'app/dist/main.js': `
      import '../../common/empty.mjs';
      import { register } from 'node:module';
      register(${JSON.stringify(`data:text/javascript,${encodeURIComponent(hooks)}`)});
      await import('./daemon.js');`,
    'app/dist/daemon.js': "import './app.js';",
    'app/dist/app.js': "import 'modern';",
    ...printing('modern', 'module'),
  });

  expect(printed).toBe('hooked');
});

it('lets bundled code import a package whose dependency uses top-level await', async () => {
  const { printed } = await copy({
    ...OUTSIDE,
    'app/dist/main.js':
      "import '../../common/empty.mjs'; import { value } from 'outer'; console.log(value);",
    ...packageAt(
      'node_modules/outer',
      { type: 'module', main: 'index.js' },
      "export * from 'inner';",
    ),
    ...packageAt(
      'node_modules/inner',
      { type: 'module', main: 'index.js' },
      "export const value = await 'awaited';",
    ),
  });

  expect(printed).toBe('awaited');
});

it("keeps a bundler's rules for the CommonJS and JSON imports of linked TypeScript", async () => {
  const { printed } = await copy(
    {
      ...SHARED,
      'app/dist/main.js': "import('shared');",
      'shared/package.json': { name: 'shared', exports: './index.ts' },
      'shared/index.ts': `
        import { chunk } from 'computed';
        import compiled from 'compiled';
        import words from 'compiled/en.json';
        import('computed').then((lazy) => console.log(chunk, compiled, words.yes, lazy.chunk));`,
      ...packageAt('node_modules/computed', {}, "Object.assign(exports, { chunk: 'named' });"),
      ...packageAt(
        'node_modules/compiled',
        {},
        "exports.__esModule = true; exports.default = 'default';",
      ),
      'node_modules/compiled/en.json': { yes: 'json' },
    },
    { runs: false },
  );

  expect(printed).toBe('named default json named');
});

it.each([
  'packages/mail/welcome.txt',
  'packages/mail',
  'node_modules/mail/welcome.txt',
  'node_modules/mail',
])(
  'lets a linked package inside the project find the asset %s, and share its dependencies',
  async (asset) => {
    const { printed, root } = await copy(
      {
        'app/dist/main.js': "console.log(require('mail') === require('core'));",
        'app/node_modules/mail': '-> ../packages/mail',
        ...packageAt(
          'app/packages/mail',
          { files: [], scripts: { deploy: 'TOKEN=secret deploy' } },
          `console.log(require('fs').readFileSync(__dirname + '/welcome.txt', 'utf8'), require('a'));
          module.exports = require('core');`,
        ),
        ...packageAt('app/node_modules/a', { version: '2' }),
        ...packageAt('app/node_modules/core', {}, ''),
        ...packageAt('app/packages/mail/node_modules/a'),
        'app/packages/mail/node_modules/core': '-> ../../../node_modules/core',
        'app/packages/mail/welcome.txt': 'Welcome',
      },
      { assets: [asset] },
    );

    expect(printed).toBe('Welcome a@1\ntrue');
    expect(readFileSync(join(root, 'packages/mail/package.json'), 'utf8')).not.toContain('secret');
  },
);

it.each(['dependencies', 'devDependencies'])(
  'ships an asset from the %s of a linked package',
  async (field) => {
    const { printed } = await copy(
      {
        'app/dist/main.js': "require('ui');",
        'app/node_modules/ui': '-> ../packages/ui',
        ...packageAt(
          'app/packages/ui',
          { files: [], [field]: { theme: '1' } },
          "console.log(require('fs').readFileSync(__dirname + '/node_modules/theme/css/main.css', 'utf8'));",
        ),
        ...packageAt('app/packages/ui/node_modules/theme'),
        'app/packages/ui/node_modules/theme/css/main.css': 'body {}',
      },
      { assets: ['packages/ui/node_modules/theme/css'] },
    );

    expect(printed).toBe('body {}');
  },
);

it('ships an external package whole, also under an alias and with its linked dependencies', async () => {
  const read = (...files) =>
    `console.log(${JSON.stringify(files)}.map((it) => require('fs').readFileSync(__dirname + it)).join());`;
  const { printed, files } = await copy(
    {
      ...SHARED,
      'app/dist/main.js': "require('shared');",
      ...packageAt(
        'shared',
        { name: '@acme/shared', files: [], dependencies: { addon: '*' } },
        `require('addon'); ${read('/public.key', '/.env.example')}`,
      ),
      'shared/public.key': 'public',
      'shared/.env.example': 'example',
      'shared/.env': 'PASSWORD=1',
      'shared/private.key': KEY,
      'shared/node_modules/addon': '-> ../../addon',
      ...packageAt('addon', { files: [] }, read('/build/addon.node', '/public.key')),
      'addon/public.key': 'public',
      'addon/build/addon.node': 'binary',
    },
    { external: ['shared'] },
  );

  expect(printed).toBe('binary,public\npublic,example');
  expect(files.filter((file) => /\.env$|private/.test(file))).toEqual([]);
});

it('ships the settings of an installed package only if it is external', async () => {
  const { files } = await copy(
    {
      'app/dist/main.js': "require('listed'); require('other');",
      ...packageAt('app/node_modules/listed'),
      'app/node_modules/listed/.env.defaults': 'PORT=1',
      'app/node_modules/listed/.npmrc': '_authToken=1',
      ...packageAt('app/node_modules/other'),
      'app/node_modules/other/.env.production': 'PASSWORD=1',
    },
    { external: ['listed'] },
  );

  expect(files.filter((file) => file.includes('/.'))).toEqual([
    'node_modules/listed/.env.defaults',
  ]);
});

it.each([{ assets: [] }, { assets: ['node_modules/mail'] }])(
  'loads a dependency of nested linked packages once, with the assets $assets',
  async ({ assets }) => {
    const { printed, root } = await copy(
      {
        'app/dist/main.js': "console.log(require('mail') === require('core'));",
        'app/node_modules/mail': '-> ../../mail',
        'app/node_modules/core': '-> ../../store/node_modules/core',
        ...packageAt('mail', { files: [] }, "module.exports = require('text');"),
        'mail/node_modules/text': '-> ../../text',
        ...packageAt('text', { files: [] }, "module.exports = require('core');"),
        'text/node_modules/core': '-> ../../store/node_modules/core',
        ...packageAt('store/node_modules/core', {}, 'module.exports = {};'),
      },
      { assets },
    );

    expect(printed).toBe('true');
    expect(existsSync(join(root, 'node_modules/mail/node_modules'))).toBe(assets.length > 0);
  },
);

it('does not let a development dependency in an asset hide another version', async () => {
  const { printed } = await copy(
    {
      'app/dist/main.js': "console.log(require('lib'), require('core'), require('ui'));",
      'app/node_modules/ui': '-> ../packages/ui',
      'app/node_modules/core': '-> ../../store/node_modules/core',
      ...packageAt('app/node_modules/lib'),
      ...packageAt('app/packages/ui', { files: [] }, "module.exports = require('lib');"),
      ...packageAt('app/packages/ui/node_modules/core'),
      'app/packages/ui/node_modules/lib': '-> ../../../../store/node_modules/lib',
      ...packageAt('store/node_modules/lib', { version: '2' }, "module.exports = require('core');"),
      ...packageAt('store/node_modules/core', { version: '2' }),
    },
    { assets: ['packages/ui'] },
  );

  expect(printed).toBe('lib@1 core@2 core@2');
});

it('gives a linked package inside another one its own version of a dependency', async () => {
  const { printed } = await copy(
    {
      'app/dist/main.js': "console.log(require('core'), require('plugin'), require('ui'));",
      'app/node_modules/plugin': '-> ../packages/ui/plugin',
      'app/node_modules/ui': '-> ../packages/ui',
      ...packageAt('app/node_modules/core'),
      ...packageAt('app/packages/ui', { files: [] }, "module.exports = require('core');"),
      ...packageAt('app/packages/ui/node_modules/core', { version: '2' }),
      ...packageAt('app/packages/ui/plugin', { files: [] }, "module.exports = require('core');"),
      'app/packages/ui/plugin/node_modules/core': '-> ../../../../node_modules/core',
    },
    { declared: ['core', 'plugin', 'ui'] },
  );

  expect(printed).toBe('core@1 core@1 core@2');
});

it('leaves out the unreadable folders and files of a linked package', async () => {
  const root = folderWith({
    ...packageAt('shared', { files: ['dump'] }),
    'shared/dump': 'x'.repeat(2 ** 21),
    'shared/volume/data': '',
  });
  const directory = join(root, 'shared');
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  const user = process.geteuid();
  chmodSync(root, 0o755);
  for (const name of ['dump', 'volume']) chmodSync(join(directory, name), 0);
  // Root can read every folder.
  if (user === 0) process.seteuid(65_534);
  onTestFinished(() => {
    process.seteuid(user);
    chmodSync(join(directory, 'volume'), 0o755);
    warn.mockRestore();
  });

  const files = await packageFiles(packageOf(join(directory, 'index.js')), { imported: [] });

  expect(files).toEqual([join(directory, 'package.json')]);
  expect(warn.mock.calls).toEqual(
    ['dump', 'volume'].map((name) => [
      `Warning: Left out ${directory}/${name}: it is not readable.`,
    ]),
  );
});
