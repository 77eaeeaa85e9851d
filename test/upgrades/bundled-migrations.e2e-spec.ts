/** Upgrades a cluster from bundles of the previous release, in which the bundler has chosen the migrations' names. */
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { untilReady } from '../disk/small-disks.js';
import { Sandbox } from '../docs/sandbox.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { hasHistory, previousRelease } from '../support/previous-release.js';
import { REPOSITORY } from '../support/programs.js';

const TIMEOUT_MS = 15 * 60_000;

let folder: Sandbox;
/** With the previous framework. */
let first: string, second: string;
/** With today's framework. */
let third: string;

/** Each migration has its own module, and the same code. */
async function bundle(framework: string, version: string, tables: string[]): Promise<string> {
  const project = join(folder.directory, version);
  const write = (file: string, text: string) => writeFile(join(project, file), text);
  await mkdir(join(project, 'dist'), { recursive: true });
  await symlink(join(framework, 'node_modules'), join(project, 'node_modules'));
  await write('package.json', JSON.stringify({ name: 'notes', version, type: 'module' }));
  for (const table of tables) {
    const statements = [`CREATE TABLE ${table} (text)`, `INSERT INTO ${table} VALUES ('a')`];
    await write(
      `dist/${table}.js`,
      `import { expand } from '@microcluster/nest';
      const statements = ${JSON.stringify(statements)};
      export const ${table} = expand(async (db) => { for (const sql of statements) await db.execute(sql); });`,
    );
  }
  await write(
    'dist/main.js',
    `import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    import { Module } from '@nestjs/common';
    ${tables.map((table) => `import { ${table} } from './${table}.js';`).join('\n')}
    class AppModule {}
    Module({ imports: [MicroclusterModule.forRoot({ version: '${version}', migrations: [${tables}] })] })(AppModule);
    await runDaemon(AppModule, { flags: true });`,
  );
  const tool = join(framework, 'libs/tools/dist/main.js');
  await runOrThrow(process.execPath, [tool, 'bundle'], { cwd: project });
  return join(project, 'bundle/lib/notes.mjs');
}

async function change(member: Daemon, program: string): Promise<void> {
  await member.stop();
  member.nextProgram = program;
  await member.start();
  await untilReady(member);
}

function countRows(member: Daemon): Promise<string> {
  const rows = 'SELECT * FROM notes UNION ALL SELECT * FROM tags UNION ALL SELECT * FROM users';
  return member.control('sql', `SELECT 'rows=' || count(*) FROM (${rows})`);
}

describe.runIf(hasHistory)('bundles with unnamed migrations', { timeout: TIMEOUT_MS }, () => {
  beforeAll(async () => {
    folder = await Sandbox.empty();
    const previous = await previousRelease();
    first = await bundle(previous, '1.0.0', ['notes']);
    second = await bundle(previous, '1.1.0', ['notes', 'tags']);
    third = await bundle(REPOSITORY, '1.2.0', ['notes', 'tags', 'users']);
  }, TIMEOUT_MS);
  afterAll(() => folder[Symbol.asyncDispose]());

  it('are upgraded one member at a time, rolled back, and restore the backups of other builds', async () => {
    const [old, recent] = ['old', 'recent'].map((name) => join(folder.directory, `${name}.db`));
    {
      await using single = await DaemonCluster.form(1, { program: first });
      await single.member(1).control('backup', old);
    }
    await using cluster = await DaemonCluster.form(3, { program: second });
    await cluster.settled();
    const [c1, c2, c3] = cluster.members;
    await c1.control('backup', recent);

    await change(c1, third);
    await change(c2, second);
    await change(c1, second);
    for (const member of [c1, c2, c3]) await change(member, third);
    expect(await countRows(c1)).toContain('rows=3');

    await using fresh = await DaemonCluster.form(1, { program: third });
    for (const member of [c1, fresh.member(1)]) {
      for (const backup of [old, recent]) {
        await member.control('restore', '--yes', backup);
        expect(await countRows(member)).toContain('rows=3');
      }
      await change(member, second);
      await change(member, third);
    }
  });
});
