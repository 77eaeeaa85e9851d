import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { folderWith } from './bundle/folder.fixture.js';
import { packageManagerOf, scriptCommand } from './package-manager.js';

afterEach(() => void vi.unstubAllEnvs());

function install(...programs: string[]): void {
  vi.stubEnv('PATH', folderWith(Object.fromEntries(programs.map((name) => [name, '']))));
}

const requiring = (packageManager: object) => ({ devEngines: { packageManager } });

it.each([
  ['npm', {}],
  ['pnpm', { 'app/pnpm-lock.yaml': '' }],
  ['bun', { 'app/bun.lock': '' }],
  ['yarn', { 'yarn.lock': '', 'app/package.json': {} }],
  ['yarn', { 'package.json': { packageManager: 'yarn@4.1.0' }, 'package-lock.json': '' }],
  ['npm', { 'package.json': { packageManager: 'yarn@4.1.0' }, 'app/package-lock.json': '' }],
  ['npm', { 'app/yarn.lock': '', 'app/package-lock.json': '' }],
  ['pnpm', { 'app/package.json': requiring({ name: 'pnpm' }), 'app/package-lock.json': '' }],
  ['bun', { 'app/package.json': requiring([{ name: 'other' }, { name: 'bun' }]) }],
  ['npm', { 'package.json': '{', 'app/package.json': { packageManager: '../program@1' } }],
])('selects %s for %j', (expected, files) => {
  install('npm', 'pnpm', 'yarn', 'bun');

  expect(packageManagerOf(join(folderWith(files), 'app'))).toBe(expected);
});

it.each([
  ['npm', { packageManager: 'pnpm@12.0.0' }],
  ['npm', requiring({ name: 'pnpm', onFail: 'warn' })],
  ['npm', requiring([{ name: 'pnpm' }, { name: 'npm' }])],
  ['pnpm', requiring({ name: 'pnpm', onFail: 'download' })],
])('selects %s for %j if only npm is installed', (expected, manifest) => {
  install('npm');

  const project = folderWith({ 'package.json': manifest, 'pnpm-lock.yaml': '' });

  expect(packageManagerOf(project)).toBe(expected);
});

it('separates the arguments of a script only for npm', () => {
  install('npm', 'pnpm');

  expect(scriptCommand(folderWith(), 'dev', '--reset')).toBe('npm run dev -- --reset');
  expect(scriptCommand(folderWith({ 'pnpm-lock.yaml': '' }), 'dev', '--reset')).toBe(
    'pnpm run dev --reset',
  );
});
