import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checkDependencyVersions } from './dependency-versions.js';

/** Creates a project with these packages, and returns the check of a module in it. */
async function checkIn(
  versions: Record<string, string>,
  file = 'dependency-versions.js',
): Promise<() => void> {
  const project = await mkdtemp(join(tmpdir(), 'microcluster-versions-'));
  onTestFinished(() => rm(project, { recursive: true }));
  for (const [name, version] of Object.entries({
    '@nestjs/platform-fastify': '12.0.0',
    ...versions,
  })) {
    const folder = join(project, 'node_modules', name);
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'package.json'), JSON.stringify({ version }));
    await writeFile(join(folder, 'index.js'), '');
  }
  return () => checkDependencyVersions(join(project, file));
}

it.each([
  ['@nestjs/core', '11.1.6'],
  ['@nestjs/common', '9.4.3'],
  ['@nestjs/platform-fastify', '11.1.6'],
  ['fastify', '4.29.1'],
])('rejects %s %s', async (name, version) => {
  const message = expect.stringContaining(`${name} (${version})`);
  expect(await checkIn({ [name]: version })).toThrow(
    expect.objectContaining({ code: 'INCOMPATIBLE_DEPENDENCY', message }),
  );
});

it('ignores an old Fastify that the adapter does not use', async () => {
  const versions = { fastify: '4.29.1', '@nestjs/platform-fastify/node_modules/fastify': '5.0.0' };
  expect(await checkIn(versions)).not.toThrow();
});

it('ignores the packages next to a bundle', async () => {
  expect(await checkIn({ '@nestjs/core': '11.1.6' }, 'main.js')).not.toThrow();
});
