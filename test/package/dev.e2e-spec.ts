/** Uses `npm run dev` in a generated project. Each test continues where the previous one ended. */
import { readFileSync, readdirSync, readlinkSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Dev, groups, READY } from './dev-run.js';
import { GeneratedProject } from './generated-project.js';

/** The command lines of the processes that run in `folder`. */
function processesIn(folder: string): string[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const isThere = /^\d+$/.test(pid) && readlinkSync(`/proc/${pid}/cwd`) === folder;
      return isThere ? [readFileSync(`/proc/${pid}/cmdline`, 'utf8')] : [];
    } catch {
      return []; // the process has exited, or belongs to another user
    }
  });
}

let project: GeneratedProject;
let longPath: string;
let dev: Dev;

beforeAll(async () => {
  project = await GeneratedProject.installed();
  await project.edit('src/app.module.ts', 'title:', "address: '127.0.0.1:8444', title:");
  longPath = `${project.path} with a long name ${'x'.repeat(100)}`;
});

afterAll(async () => {
  await groups.destroy();
  await project[Symbol.asyncDispose]();
});

it('forms a cluster of three members that replicates a write', async () => {
  dev = new Dev(project.path);
  const output = await dev.until(READY);

  const response = await fetch(dev.member('n1').url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '{"text":"hello"}',
  });

  expect(response.status).toBe(201);
  expect(await dev.notesOn('n3')).toEqual([{ id: 1, text: 'hello' }]);
  expect(output).toMatch(/^n2 +\| .*to=ready/m);
});

it('prints a command line that lists the members', async () => {
  const [, command = ''] = /Command line: (.*)/.exec(dev.output) ?? [];

  const { output } = await project.run(command);

  expect(output.match(/\| n\d .*ONLINE/g), output).toHaveLength(3);
});

it('prints a login link for the console', async () => {
  const [, url = ''] = /Console: (\S+#code=\S+)/.exec(dev.output) ?? [];

  expect(await (await fetch(url)).text()).toContain('console.js');
});

it('serves the console on another port for each member, although the project names one port', async () => {
  const { output } = await project.run(
    'for name in n1 n2; do node dist/cli.js --state-dir .microcluster/$name console; done',
  );

  const urls = new Set(output.match(/http:\S+(?=#code=)/g));
  expect(urls.size, output).toBe(2);
  for (const url of urls) expect(await (await fetch(url)).text()).toContain('console.js');
});

it('rejects a second run, even with --reset', async () => {
  const { code, output } = await project.run('npm run dev -- --reset');

  expect(code).toBe(1);
  expect(output).toContain('A development cluster is already running');
  expect(await dev.notesOn('n2')).toHaveLength(1);
});

it('reports a compile error, and keeps the members running', async () => {
  await project.edit('src/migrations/index.ts', '];', ', addAuthor];');

  expect(await dev.until(/The members still run the previous code/)).toMatch(/TS2304.*addAuthor/);
  expect(await dev.notesOn('n2')).toHaveLength(1);
});

it('reports a member that has crashed', async () => {
  process.kill(dev.member('n2').pid, 'SIGKILL');

  expect(await dev.until(/The next change restarts it/)).toContain('n2 was killed by SIGKILL');
});

it('restarts all members on the next change, and applies a new migration', async () => {
  await project.edit(
    'src/notes/note.entity.ts',
    'text: string;',
    `text: string; @Column('text') author: string;`,
  );
  await project.edit(
    'src/migrations/index.ts',
    'export const',
    `const addAuthor: import('@microcluster/nest').SchemaUpdate = async (db) => {
      await db.execute("ALTER TABLE notes ADD COLUMN author text NOT NULL DEFAULT 'unknown'");
    };
    export const`,
  );

  await dev.until(READY);

  expect(await dev.notesOn('n2')).toEqual([{ id: 1, text: 'hello', author: 'unknown' }]);
  expect(dev.output).not.toContain('was edited');
});

it('reports a missing migration, and applies the one that is generated while it runs', async () => {
  await project.edit(
    'src/notes/note.entity.ts',
    "@Column('text') author",
    "@Column({ default: false }) done: boolean; @Column('text', { default: 'unknown' }) author",
  );
  await dev.until(/add the column "notes"."done"\n.*npm run migration:generate -- NAME/);

  const { code, output } = await project.run('npm run migration:generate -- add-done');

  expect(code, output).toBe(0);
  await dev.until(READY);
  expect(await dev.notesOn('n2')).toMatchObject([{ text: 'hello', done: false }]);
});

it('leaves no process after SIGKILL', async () => {
  expect(processesIn(project.path).join()).toContain('dist/main.js');

  await dev.signal('SIGKILL');

  await expect.poll(() => processesIn(project.path)).toEqual([]);
});

it('keeps its data between runs in a long path, and replaces a member that has lost its own', async () => {
  const timestamp = /\d{13}/.exec(await project.read('src/migrations/index.ts'))?.[0];
  await project.edit(
    `src/migrations/${timestamp}-create-notes.ts`,
    '"text" text NOT NULL',
    '"text" text NOT NULL UNIQUE',
  );
  await project.edit('src/app.module.ts', 'ConsoleModule.forRoot', '// ');
  rmSync(join(project.path, '.microcluster/n3'), { recursive: true });
  renameSync(project.path, longPath);

  dev = new Dev(longPath);
  await dev.until(READY);

  expect(await dev.notesOn('n3')).toHaveLength(1);
});

it('prints no link if the project does not import the console', () => {
  expect(dev.output).toContain('Console: import ConsoleModule.forRoot()');
});

it('reports the migration that was edited between the runs', async () => {
  expect(await dev.until(/Revert the edit.*--data NAME.*--reset/s)).toMatch(
    /Migration 1 \(CreateNotes\d{13}\) was edited after it was applied/,
  );
});

it('shuts the members down gracefully on Ctrl-C', async () => {
  await dev.signal('SIGINT');

  expect(dev.output.match(/to=offline/g), dev.output).toHaveLength(3);
  await expect.poll(() => processesIn(longPath)).toEqual([]);
});

it('starts without data after --reset', async () => {
  dev = new Dev(longPath, ['--reset', '--members', '1']);
  await dev.until(READY);

  expect(await dev.notesOn('n1')).toEqual([]);
});

it('stops when only npm is killed', async () => {
  dev.npm.kill('SIGKILL');

  await dev.until(/to=offline/);

  await expect.poll(() => processesIn(longPath)).toEqual([]);
  expect(dev.output).not.toMatch(/was edited|^n2 /m);
});
