/** The first code and commands that a reader copies from the manual. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

it('the main file of the guide compiles in CommonJS', async () => {
  await using sandbox = await Sandbox.create();
  await writeFile(join(sandbox.directory, 'package.json'), '{"private":true}');
  const blocks = await blocksOf('docs/develop/move-an-application.md', 'ts');
  await sandbox.addSource(blocks.find((text) => text.startsWith('// src/main.ts')) ?? '');
  await sandbox.addSource('// src/app.module.ts\nexport class AppModule {}\n');

  expect(await sandbox.run('npx tsc')).toEqual({ code: 0, output: '' });
}, 200_000);
