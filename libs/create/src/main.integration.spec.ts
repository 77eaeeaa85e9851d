/** Runs the executable. A script takes the place of npm, so that an installation fails or hangs on demand. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from './folder.fixture.js';

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url));

function generate(args: readonly string[], npm = 'exit 0') {
  const [cwd, programs] = [temporaryFolder(), temporaryFolder()];
  writeFileSync(join(programs, 'npm'), `#!/bin/sh\n${npm}\n`, { mode: 0o755 });
  const env = { ...process.env, PATH: `${programs}:${process.env['PATH']}` };
  const child = spawn(process.execPath, [MAIN, '--packages', 'registry', ...args], { cwd, env });
  onTestFinished(() => void child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const result = once(child, 'close').then(([code]) => ({ code, output, left: readdirSync(cwd) }));
  return { child, cwd, result };
}

it('prints the next commands, and quotes the folder', async () => {
  const { cwd, result } = generate(["Tom's shop", '--name', 'shop', '--no-install']);

  const { code, output } = await result;

  expect(code, output).toBe(0);
  expect(output).toContain(`  cd 'Tom'\\''s shop'\n  npm install\n  npm run dev\n`);
  expect(readFileSync(join(cwd, "Tom's shop/package.json"), 'utf8')).toContain('"name": "shop"');
});

it.each([
  [[], 'Error: Specify one folder'],
  [['shop', '--force'], "Error: Unknown option '--force'."],
  [['Shop'], 'Error: Cannot name the project "Shop"'],
])('rejects the arguments %j', async (args, message) => {
  expect(await generate(args).result).toEqual({
    code: 1,
    output: expect.stringContaining(message),
    left: [],
  });
});

it('removes the project if the installation fails', async () => {
  expect(await generate(['shop'], 'mkdir node_modules; exit 1').result).toEqual({
    code: 1,
    output: expect.stringContaining('"npm install" failed, so the project was not created'),
    left: [],
  });
});

it('stops the installation and removes the project on Ctrl-C', async () => {
  // The output closes only when the child of the script has exited too.
  const { child, cwd, result } = generate(['shop'], 'sleep 600 & mkdir node_modules; wait');
  await expect.poll(() => existsSync(join(cwd, 'shop/node_modules'))).toBe(true);

  child.kill('SIGINT');

  expect(await result).toEqual({
    code: 130,
    output: expect.stringContaining('Interrupted'),
    left: [],
  });
});
