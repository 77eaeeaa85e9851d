/** Follows the migration guide in a generated project. Each test continues where the previous one ended. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { GeneratedProject } from '../package/generated-project.js';
import { blocksBelow, blocksOf } from './document.js';

const GUIDE = 'docs/develop/add-a-migration.md';
const ENTITY = 'src/notes/note.entity.ts';
const LIST = 'src/migrations/index.ts';
const GENERATE = 'npm run --silent migration:generate --';

let project: GeneratedProject;

beforeAll(async () => {
  project = await GeneratedProject.installed();
});

afterAll(() => project[Symbol.asyncDispose]());

function withoutTimestamps(text: string): string {
  return text.replaceAll(/\d{13}/g, '');
}

/** Runs a command that must fail and write no migration, and returns its output. */
async function rejected(command: string): Promise<string> {
  const state = async () => [
    readdirSync(join(project.path, 'src/migrations')),
    await project.read(LIST),
  ];
  const before = await state();
  const { code, output } = await project.run(command);
  expect(code, output).toBe(1);
  expect(await state()).toEqual(before);
  return output;
}

it('fails the check after the entity has changed', async () => {
  const [property] = await blocksBelow(GUIDE, '## Generate a migration');
  await project.edit(ENTITY, 'text: string;', `text: string;\n${property.text}`);
  const [migration] = await blocksBelow(GUIDE, '## Write a migration');
  await project.write('src/migrations/index-length.ts', migration.text);
  await project.edit(
    LIST,
    '];',
    ", indexLength];\nimport { indexLength } from './index-length.js';",
  );

  expect(await rejected('npm run migration:check')).toMatch(
    /add the column "notes"."due"\n.*npm run migration:generate/,
  );
});

it('generates the migration with the commands and the output of the guide', async () => {
  const [, expected = ''] = await blocksOf(GUIDE, 'text');
  const commands = (await blocksBelow(GUIDE, '## Generate a migration')).filter(
    ({ language }) => language === 'sh',
  );

  const { code, output } = await project.run(commands.map(({ text }) => text).join('\n'));

  expect(code, output).toBe(0);
  expect(withoutTimestamps(output)).toContain(withoutTimestamps(expected));
  expect(existsSync(join(project.path, 'node_modules/sqlite3'))).toBe(false);
});

it('writes nothing after a compile error', async () => {
  await project.edit(ENTITY, 'due: Date', 'deadline: Dat');

  expect(await rejected(`${GENERATE} deadline`)).toMatch(/error TS.*Fix the build/s);
});

it('writes nothing for a likely rename', async () => {
  await project.edit(ENTITY, 'deadline: Dat', 'deadline: Date');

  expect(await rejected(`${GENERATE} deadline`)).toContain('--rename notes.due=deadline');
});

it('splits the change after --drop', async () => {
  const { output } = await project.run(`${GENERATE} deadline --drop notes.due`);

  expect(output).toContain('Warning: Dropping the column "notes"."due" deletes its data.');
  expect(withoutTimestamps(await project.read(LIST))).toContain(
    'expand(DeadlineExpand),\n  contract(DeadlineContract),\n]',
  );
});

it('writes one migration for two concurrent commands, and warns that it follows a contract', async () => {
  await project.edit(
    ENTITY,
    'text: string;',
    "text: string; @Column({ default: () => `lower('\\`\\${A}')` }) code: string;",
  );

  const { output } = await project.run(`${GENERATE} code & ${GENERATE} code; wait`);

  expect(output.match(/^Wrote/gm), output).toHaveLength(1);
  expect(output).toContain('The entities and the migrations match');
  expect(output).toContain('The new expand() follows contract(DeadlineContract');
});

it('writes a migration that only accepts a drop', async () => {
  await project.edit(
    ENTITY,
    'text: string;',
    'text: string; @Column({ nullable: true }) due: Date;',
  );
  expect(await rejected(`${GENERATE} due`)).toContain('--accept-drop notes.due');
  await project.write(
    'src/migrations/due.ts',
    `export async function addDue(db: import('@microcluster/nest').SqlExecutor): Promise<void> {
      await db.execute('ALTER TABLE notes ADD due datetime(+3)');
    }`,
  );
  await project.edit(LIST, '];', "addDue];\nimport { addDue } from './due.js';");
  expect(await rejected('npm run migration:check')).toContain(
    '(addDue) adds it again without its data',
  );

  const { code, output } = await project.run(
    `${GENERATE} due --accept-drop notes.due\nnpm run migration:check`,
  );

  expect(code, output).toBe(0);
  expect(output).toContain('- accept the drop of notes.due');
});

it('finds auto-loaded entities and a false claim without runDaemon, and does not open the state directory', async () => {
  await project.write(
    'src/main.ts',
    `import { MicroclusterAdapter } from '@microcluster/nest';
    import { NestFactory } from '@nestjs/core';
    import { AppModule } from './app.module.js';
    await (await NestFactory.create(AppModule, new MicroclusterAdapter())).init();`,
  );
  await project.edit(
    'src/app.module.ts',
    'entities: [Note]',
    "stateDir: 'state', typeorm: { autoLoadEntities: true }",
  );
  await project.edit(ENTITY, "@Column('text')", "@Column('text', { unique: true })");
  await project.edit(LIST, 'contract(', 'expand(');

  const output = await rejected('npm run migration:check');

  expect(output).toContain('is marked with expand(), but it drops the column "notes"."due"');
  expect(output).toContain('add the unique constraint of "notes"."text"');
  expect(existsSync(join(project.path, 'state'))).toBe(false);
});

it('shows the error of an application that does not start', async () => {
  await project.write('src/main.ts', "throw new Error('API_KEY is not set');");

  expect(await rejected(`${GENERATE} unique`)).toMatch(/exited with status 1.*API_KEY is not set/s);
});
