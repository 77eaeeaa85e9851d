import { join } from 'node:path';
import { expect, it } from 'vitest';
import { reasonToCopy } from './choose-form.js';
import { folderWith, packageAt } from './folder.fixture.js';
import { dependenciesSchema } from './installed-package.js';
import { readModuleGraph } from './module-graph.js';

const INSTALLED = {
  ...packageAt(
    'node_modules/@nestjs/common',
    { dependencies: { uid: '1' } },
    "require('uid'); try { require('class-validator'); require('absent'); } catch {}",
  ),
  ...packageAt('node_modules/class-validator'),
  ...packageAt('node_modules/uid'),
  ...packageAt('node_modules/rxjs', { name: 'another-library' }),
};

async function reasonFor({ code = '', external = [], ...manifest }) {
  const project = folderWith({ ...INSTALLED, 'main.js': `import '@nestjs/common';\n${code}` });
  const graph = await readModuleGraph(project, [join(project, 'main.js')]);
  return reasonToCopy(graph, dependenciesSchema.parse(manifest), external);
}

it.each([
  ['has only tested dependencies', { dependencies: { '@nestjs/common': '1', zod: '1' } }],
  ['lists types and our tools', { dependencies: { '@types/x': '1', '@microcluster/tools': '1' } }],
  ['has development dependencies', { devDependencies: { vitest: '1', uid: '1' } }],
  ['imports from Node', { code: "import 'node:fs'; import 'fs/promises'; await import('os');" }],
])('bundles a project that %s', async (_, project) => {
  expect(await reasonFor(project)).toBeUndefined();
});

it.each([
  [
    'has a dependency that it never imports',
    { dependencies: { 'pino-pretty': '1' } },
    /: pino-pretty$/,
  ],
  ['has an optional dependency', { optionalDependencies: { sqlite3: '1' } }, /: sqlite3$/],
  ["imports a tested package's dependency", { code: "import 'uid';" }, /: uid$/],
  ['imports an alias', { code: "import 'rxjs';" }, /: another-library$/],
  [
    'has a development dependency that Nest loads',
    { devDependencies: { 'class-validator': '1' } },
    /: class-validator$/,
  ],
  ['has an external package', { external: ['uid'] }, /external" lists uid$/],
  ['computes an import', { code: "await import('./' + process.argv[2]);" }, /^main\.js may load/],
  [
    'creates a require()',
    { code: "import { createRequire } from 'module';" },
    /^main\.js may load/,
  ],
  ['forks from CommonJS', { code: "(0, child_process_1.fork)('child.js');" }, /^main\.js may load/],
  ['starts a worker', { code: "import 'node:worker_threads';" }, /^main\.js may load/],
])('copies a project that %s', async (_, project, reason) => {
  expect(await reasonFor(project)).toMatch(reason);
});
