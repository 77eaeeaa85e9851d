/** Runs the exception filters of "Add endpoints and servers" on a public server. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { blocksBelow } from './document.js';
import { Sandbox } from './sandbox.js';

let sandbox: Sandbox;
let program: string;

beforeAll(async () => {
  sandbox = await Sandbox.create();
  const blocks = await blocksBelow(
    'docs/develop/add-an-endpoint.md',
    '## Handle and report errors',
  );
  for (const { text } of blocks) await sandbox.addSource(text);
  program = join(sandbox.directory, 'main.mjs');
  await copyFile(new URL('error-filters.fixture.mjs', import.meta.url), program);
  const { code, output } = await sandbox.run('npx tsc');
  if (code !== 0) throw new Error(output);
}, 240_000);

afterAll(() => sandbox[Symbol.asyncDispose]());

it.each([
  ['without the filters', '', 500],
  ['with the filters', '1', 409],
])('responds to a duplicate value %s', async (_, FILTERS, status) => {
  const [HTTP_ADDRESS] = await freeAddresses(1);
  await using _cluster = await DaemonCluster.form(1, { program, env: { FILTERS, HTTP_ADDRESS } });
  const post = async (query: string) =>
    (await fetch(`http://${HTTP_ADDRESS}/zones?${query}`, { method: 'POST' })).status;

  expect(await post('id=1&name=a')).toBe(201);
  expect(await post('id=2&name=a')).toBe(status);
  expect(await post('id=1&name=b')).toBe(status);
  expect(await post('id=3')).toBe(500);
});
