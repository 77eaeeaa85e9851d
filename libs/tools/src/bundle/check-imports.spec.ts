import { join } from 'node:path';
import { expect, it } from 'vitest';
import { assertImportsResolve } from './check-imports.js';
import { folderWith, packageAt } from './folder.fixture.js';
import { readModuleGraph } from './module-graph.js';

async function check(code) {
  const project = folderWith({
    'main.js': "import './second.js';",
    'second.js': code,
    ...packageAt('node_modules/library', {}, "require('absent'); require('./absent.node');"),
  });
  await assertImportsResolve(await readModuleGraph(project, [join(project, 'main.js')]), []);
}

it.each([
  ["import 'absent';", 'second.js imports absent, which is not installed.'],
  ["require('library/absent');", 'second.js imports library/absent, which is not installed.'],
  ["import './absent.js';", "Could not resolve './absent.js' in second.js"],
  ['const = 1;', /PARSE_ERROR[^]*second\.js/],
])('rejects %s', async (code, message) => {
  await expect(check(code)).rejects.toThrow(message);
});

it.each(["import 'library';", "import 'sqlite3';", "try { require('absent'); } catch {}"])(
  'accepts %s',
  async (code) => {
    await expect(check(code)).resolves.toBeUndefined();
  },
);
