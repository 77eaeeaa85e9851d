/** Runs the example that each page about a service, and the guide for libraries, starts with. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

const SERVICES = [
  'schedule',
  'locks',
  'queue',
  'changes',
  'files',
  'throttler',
  'cache',
  'socket-io',
];

it('the examples of the services and of a library work', async () => {
  await using sandbox = await Sandbox.create();
  const pages = [
    ...SERVICES.map((name) => [name, `services/${name}`]),
    ['library', 'develop/write-a-library'],
  ];
  for (const [name, page] of pages) {
    for (const source of await blocksOf(`docs/${page}.md`, 'ts'))
      await sandbox.addSource(source, name);
  }
  await copyFile(
    new URL('services.fixture.mjs', import.meta.url),
    join(sandbox.directory, 'main.mjs'),
  );
  const { code, output } = await sandbox.run('npx tsc && node main.mjs');
  expect(code, output).toBe(0);
  expect(
    output
      .replace(/\d{4}-[\d:.T-]+Z/, 'TIME')
      .trimEnd()
      .split('\n'),
  ).toEqual([
    'Generating the report for TIME',
    'updates: [{"device":"d1"}]',
    'Welcoming ann@example.org, attempt 1',
    'Flashing 2.0 to d1',
    'inventory: d1 on n1',
    'events: {"reset":true}, then {"keys":[{"id":"d1"}]}',
    'targets: d1',
    'logo: 206 image/png PNG',
    'longest name: text/plain',
    'too long for a key: INVALID_ARGUMENT',
    'special characters: text/plain',
    'line break: INVALID_ARGUMENT',
    'empty type: application/octet-stream',
    'no type: application/octet-stream',
    'type with a tab: text/plain\t;\tcharset=utf-8',
    'invalid type: INVALID_ARGUMENT',
    'logins: 20 allowed, then 429',
    'prices: 1,1,3',
    'said: hello',
    'n1 recorded login',
    'audit list: [{"id":1,"action":"login"}]',
    'Flushed main for n1',
  ]);
});
