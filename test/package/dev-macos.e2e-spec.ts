/** Develops a generated project on Linux that imitates macOS. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { likeMacOs } from '../support/like-macos.js';
import { REPOSITORY } from '../support/programs.js';
import { Dev, groups, READY } from './dev-run.js';
import { GeneratedProject } from './generated-project.js';

let project: GeneratedProject;

beforeAll(async () => {
  project = await GeneratedProject.installed();
  // A Mac has sqlite3 instead of the pinned engine. Link the clone's, which is already compiled.
  await project.run(
    'rm -r node_modules/@microcluster/engine-*; ln -s "$CLONE/node_modules/sqlite3" node_modules',
    { CLONE: REPOSITORY },
  );
});

afterAll(async () => {
  await groups.destroy();
  await project[Symbol.asyncDispose]();
});

it('builds, generates a migration and checks it', async () => {
  await project.edit(
    'src/notes/note.entity.ts',
    'text: string;',
    'text: string; @Column({ default: false }) done: boolean;',
  );

  const { code, output } = await project.run(
    'npm run migration:generate -- add-done\nnpm run migration:check',
    likeMacOs(),
  );

  expect(code, output).toBe(0);
  expect(output).toMatch(/add-done\.ts.*The entities and the migrations match/s);
});

it('explains why it cannot run several members', async () => {
  const { code, output } = await project.run('npm run dev -- --members 3', likeMacOs());

  expect(code).toBe(1);
  expect(output).toContain('runs only on Linux. Omit --members');
});

it('runs one embedded member with the console, and rejects a second run', async () => {
  const dev = new Dev(project.path, [], likeMacOs());
  const output = await dev.until(READY);
  const [, url = ''] = /Console: (\S+#code=\S+)/.exec(output) ?? [];

  expect(await (await fetch(url)).text()).toContain('console.js');
  expect(await dev.notesOn('n1')).toEqual([]);
  expect((await project.run('npm run dev', likeMacOs())).output).toContain('is already running');
  await dev.signal('SIGINT');
  expect(dev.output).toContain('to=offline');
  expect(dev.output).not.toMatch(/^n2 |Cannot check|WARN|ERROR/m);
});
