/** The first code and commands that a reader copies from the manual. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

it("the README's example serves an ordinary controller", async () => {
  await using sandbox = await Sandbox.create();
  const [web = ''] = await freeAddresses(1);
  const [example = ''] = await blocksOf('README.md', 'ts');
  await sandbox.addSource(`// src/main.ts\n${example.replace('0.0.0.0:3000', web)}`);
  const script = await sandbox.relocate(`
    npx tsc
    STATE_DIR=/tmp/state node dist/main.js &
    npx microctl --state-dir /tmp/state waitready --timeout 60
    npx microctl --state-dir /tmp/state init n1 127.0.0.1:9001 --bootstrap
    curl -sS --max-time 60 --json '{"text":"hello"}' http://${web}/notes
    npx microctl --state-dir /tmp/state shutdown`);

  const { code, output } = await sandbox.run(script);

  expect(code, output).toBe(0);
  expect(output).toContain('{"text":"hello","id":1}');
  await sandbox.idle();
}, 200_000);

it('the main file of the guide compiles in CommonJS', async () => {
  await using sandbox = await Sandbox.create();
  await writeFile(join(sandbox.directory, 'package.json'), '{"private":true}');
  const blocks = await blocksOf('docs/how-to/move-an-application.md', 'ts');
  await sandbox.addSource(blocks.find((text) => text.startsWith('// src/main.ts')) ?? '');
  await sandbox.addSource('// src/app.module.ts\nexport class AppModule {}\n');

  expect(await sandbox.run('npx tsc')).toEqual({ code: 0, output: '' });
}, 200_000);
