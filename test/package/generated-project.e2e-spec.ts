/** Uses a project that the packed generator has written and installed. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { GeneratedProject } from './generated-project.js';

let project: GeneratedProject;

beforeAll(async () => {
  project = await GeneratedProject.installed();
});

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

it('has no type errors, and passes its own tests', async () => {
  const { code, output } = await project.run('npx tsc && npm test -- --maxWorkers 1', {
    VITEST: '',
  });

  expect(code, output).toBe(0);
  expect(output).toMatch(/Tests\s+5 passed/);
});

it("passes the manual's test without a cluster, although sqlite3 is not installed", async () => {
  const [{ text }] = await blocksBelow(
    'docs/develop/test-your-application.md',
    '## Without a cluster',
  );
  await project.write('test/app.spec.ts', text);

  const { code, output } = await project.run('npm test -- test/app.spec.ts', { VITEST: '' });

  expect(code, output).toBe(0);
  expect(output).toMatch(/Tests\s+1 passed/);
});

it('takes the version of its daemon and its command line from package.json', async () => {
  await project.edit('package.json', '"version": "0.1.0"', '"version": "2.3.4"');

  const result = await project.run(
    'npm run --silent build; node dist/main.js --version; node dist/cli.js --version',
  );

  expect(result).toEqual({ code: 0, output: '2.3.4\n2.3.4\n' });
});

it('locks our packages to the tarballs in its own folder, and does not need sqlite3', async () => {
  const { packages } = JSON.parse(await project.read('package-lock.json')) as {
    packages: Record<string, { resolved?: string }>;
  };

  const ours = Object.entries(packages).filter(([path]) => /@microcluster\/[^/]+$/.test(path));
  expect(ours).toHaveLength(8);
  for (const [, { resolved }] of ours) expect(resolved).toMatch(/^file:vendor\/[^/]+\.tgz$/);
  expect(packages).not.toHaveProperty(['node_modules/sqlite3']);
});
