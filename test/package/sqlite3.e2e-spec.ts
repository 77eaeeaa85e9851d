/** npm 12 blocks the install script that builds `sqlite3`. */
import { expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { GeneratedProject } from './generated-project.js';
import { NPM_12 } from './npm-versions.js';

const QUERY = `node --input-type=module --eval "
  import { SqliteEngine } from '@microcluster/dqlite';
  const engine = new SqliteEngine({ file: ':memory:' });
  const select = async () => (await engine.run('SELECT 42')).rows;
  console.log(await engine.open().then(select, (error) => error.message));
  await engine.close();"`;

it.runIf(NPM_12)(
  'the commands of the manual and of the hint install it on npm 12',
  async () => {
    await using project = await GeneratedProject.installed();
    const [install, approve] = await blocksBelow('docs/install.md', '## The embedded engine');
    // Links to the system's SQLite, because the bundled one takes minutes to compile.
    const env = { ...NPM_12, npm_config_prefer_offline: 'true', GYP_DEFINES: 'sqlite=/usr' };

    const blocked = await project.run(`${install.text}\n${QUERY}`, env);
    const approved = await project.run(`${approve.text}\n${QUERY}`, env);

    for (const command of approve.text.trim().split('\n'))
      expect(blocked.output).toContain(`'${command}'`);
    expect(approved).toEqual({ code: 0, output: expect.stringContaining('[ [ 42 ] ]') });
  },
  900_000,
);
