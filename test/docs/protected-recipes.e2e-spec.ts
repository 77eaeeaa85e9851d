/** Runs the manual's recipes on protected routes, with two actors. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

it('the recipes keep two actors apart, and a revocation ends a connection to the gateway', async () => {
  await using sandbox = await Sandbox.create();
  for (const page of ['develop/retry-safely', 'develop/protect-a-route', 'services/throttler']) {
    for (const source of await blocksOf(`docs/${page}.md`, 'ts')) await sandbox.addSource(source);
  }
  const program = new URL('protected-recipes.fixture.mjs', import.meta.url);
  await copyFile(program, join(sandbox.directory, 'main.mjs'));

  const { code, output } = await sandbox.run('npx tsc && node main.mjs');

  expect(code, output).toBe(0);
  expect(JSON.parse(output)).toEqual({
    put: 2,
    idempotent: [1, 2, 1, 2],
    throttled: [200, 200, 429, 200],
    cached: ['api-token', 'session'],
    rejected: [
      expect.stringContaining('The credential is not recognized'),
      expect.stringContaining('requires the scope "volumes:read"'),
    ],
    disconnected: ['transport close', 'transport close'],
    reconnected: expect.stringContaining('was revoked'),
  });
});
