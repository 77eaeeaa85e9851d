import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const COMPILED = join(import.meta.dirname, '../../../dist');
const PACKAGES = join(COMPILED, '../../../node_modules');

/** A project that links to the package, as pnpm does. The package finds its dependencies only from its real path. */
async function projectWithLinkTo(name, files) {
  const folder = await mkdtemp(join(tmpdir(), 'microcluster-links-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const file of files) await cp(join(COMPILED, file), join(folder, file), { recursive: true });
  await writeFile(join(folder, 'package.json'), '{"type":"module"}');
  await mkdir(join(folder, 'node_modules'));
  await symlink(join(PACKAGES, name), join(folder, 'node_modules', name));
  return folder;
}

it.each([
  ['sqlite3', 'engine/sqlite/binding.js', 'loadSqlite3', 'Database'],
  ['koffi', 'native/koffi.js', 'koffi', 'load'],
])(
  'loads %s through a symlink after the application has removed a socket',
  async (name, file, loader, member) => {
    const folder = await projectWithLinkTo(name, [file, 'errors', 'compat']);
    await writeFile(
      join(folder, 'main.js'),
      `import { once } from 'node:events';
      import { rm } from 'node:fs/promises';
      import { createServer } from 'node:net';
      import { ${loader} } from './${file}';
      await once(createServer().unref().listen('stale.socket'), 'listening');
      await rm('stale.socket');
      console.log(typeof ${loader}().${member});`,
    );

    const { stdout } = await promisify(execFile)(process.execPath, ['main.js'], { cwd: folder });

    expect(stdout).toBe('function\n');
  },
);

it('imports a package through a symlink while the application keeps examining a socket', async () => {
  const folder = await projectWithLinkTo('age-encryption', ['compat']);
  await writeFile(join(folder, 'feature.js'), "export * from 'age-encryption';");
  await writeFile(
    join(folder, 'main.js'),
    `import { once } from 'node:events';
    import { statSync } from 'node:fs';
    import { createServer } from 'node:net';
    import { loadOnDemand } from './compat/node/stat-buffer.js';
    await once(createServer().unref().listen('own.socket'), 'listening');
    (function examine() {
      statSync('own.socket');
      setImmediate(examine).unref();
    })();
    console.log(typeof (await loadOnDemand(() => import('./feature.js'))).Encrypter);`,
  );

  const { stdout } = await promisify(execFile)(process.execPath, ['main.js'], { cwd: folder });

  expect(stdout).toBe('function\n');
});
