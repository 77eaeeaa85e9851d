/**
 * Runs a command in a temporary copy of this clone that has the newest Nest, TypeORM, Keyv and Socket.IO that our version
 * ranges allow: `node scripts/on-newest.mjs npm test`. The clone and its lockfile do not change.
 *
 * Fastify is updated with `@nestjs/platform-fastify`, which depends on one exact version of it.
 */
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { exitWithError, runScript } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { root } from './setup.mjs';
import { run, runOrThrow } from '../libs/engine/support/run.mjs';

const [command, ...args] = process.argv.slice(2);
if (command === undefined) {
  exitWithError('specify a command, for example: on-newest.mjs npm test');
}

await runScript(async () => {
  const copy = join(openScratch('newest').directory, 'clone');
  await copyClone(copy);
  await updateDependencies(copy);
  const { code, output } = await run(command, args, { cwd: copy, show: true });
  // The output of the command is not captured, so this is the reason why it did not start.
  if (output !== '') console.error(`Error: ${output}`);
  process.exitCode = code;
});

/** Leaves out Vite's temporary files, which a concurrent test run deletes while they are copied. */
async function copyClone(copy) {
  await copyExcept(root, copy, 'node_modules');
  await copyExcept(join(root, 'node_modules'), join(copy, 'node_modules'), '.vite-temp');
}

async function copyExcept(from, to, omitted) {
  const names = (await readdir(from)).filter((name) => name !== omitted);
  await mkdir(to);
  await runOrThrow('cp', ['--archive', '--target-directory', to, '--', ...names], { cwd: from });
}

async function updateDependencies(clone) {
  const { devDependencies } = await manifestOf(clone);
  const names = Object.keys(devDependencies).filter((name) =>
    /^(@nestjs\/|socket\.io|keyv$|typeorm$)/.test(name),
  );
  const flags = ['--ignore-scripts', '--include=dev', '--no-audit', '--no-fund'];
  await runOrThrow('npm', ['update', ...flags, ...names], { cwd: clone });
  for (const name of [
    '@nestjs/core',
    '@nestjs/platform-fastify',
    '@nestjs/schedule',
    'fastify',
    'keyv',
    'socket.io',
    'typeorm',
  ]) {
    const { version } = await manifestOf(join(clone, 'node_modules', name));
    console.log(`${name} ${version}`);
  }
}

async function manifestOf(folder) {
  return JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'));
}
