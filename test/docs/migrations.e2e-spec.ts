/** Generates a migration with TypeORM, as the migration guide describes. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

it('the commands in Add a migration write the class for a new column', async () => {
  await using sandbox = await Sandbox.create();
  const [main = ''] = (await blocksOf('docs/getting-started.md', 'ts')).filter((source) =>
    source.startsWith('// src/main.ts'),
  );
  for (const source of [main, ...(await blocksOf('docs/how-to/add-a-migration.md', 'ts'))]) {
    await sandbox.addSource(await sandbox.relocate(source));
  }
  const commands = (await blocksOf('docs/how-to/add-a-migration.md', 'sh')).join('\n');
  const { code, output } = await sandbox.run(await sandbox.relocate(commands));
  expect(code, output).toBe(0);

  const folder = join(sandbox.directory, 'src');
  const name = (await readdir(folder)).find((file) => file.endsWith('-add-due.ts')) ?? '';
  const [up = ''] = (await readFile(join(folder, name), 'utf8')).split('async down');
  expect(up.match(/await queryRunner.query/g)).toHaveLength(6);
  expect(up).toContain(
    '"id" integer PRIMARY KEY AUTOINCREMENT NOT NULL, "text" text NOT NULL, "author" text NOT NULL DEFAULT (\'\'), "due" datetime(+3))',
  );
  await sandbox.idle();
}, 400_000);
