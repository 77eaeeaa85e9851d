/** Installs the example from the packed packages as a new user would, then builds, tests and runs it. */
import { existsSync, readFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { blocksOf } from '../docs/document.js';
import { Sandbox } from '../docs/sandbox.js';
import { freeAddresses } from '../support/addresses.js';
import { REPOSITORY } from '../support/programs.js';

const EXAMPLE = 'examples/notes';
const TIMEOUT_MS = 600_000;

let project: Sandbox;

beforeAll(async () => {
  project = await Sandbox.empty();
  await cp(join(REPOSITORY, EXAMPLE), project.directory, {
    recursive: true,
    filter: (source) => !/\/(node_modules|dist)$/.test(source),
  });
  const { code, output } = await project.run(
    `npm run --prefix "$CLONE" pack -- "$PWD/packages"
    npm install --ignore-scripts --prefer-offline --no-package-lock ./packages/*.tgz`,
    { CLONE: REPOSITORY },
  );
  if (code !== 0) throw new Error(`npm install failed: ${output}`);
  // sqlite3 has no prebuilt binary, and compiling it takes minutes.
  const built = 'node_modules/sqlite3/build';
  await cp(join(REPOSITORY, built), join(project.directory, built), { recursive: true });
}, TIMEOUT_MS);

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

describe('the example', () => {
  it('builds with the Nest CLI', { timeout: TIMEOUT_MS }, async () => {
    const { code, output } = await project.run('npm run build');
    expect(code, output).toBe(0);
    expect(existsSync(join(project.directory, 'dist/main.js'))).toBe(true);
  });

  it('passes its own tests, with and without a cluster', { timeout: TIMEOUT_MS }, async () => {
    const { code, output } = await project.run('npm test', { VITEST: '' });
    expect(code, output).toBe(0);
    expect(output).toMatch(/Tests\s+5 passed/);
  });

  it('runs as its README says', { timeout: TIMEOUT_MS }, async () => {
    const [, commands = ''] = await blocksOf(`${EXAMPLE}/README.md`, 'sh');
    const [core = '', reports = ''] = await freeAddresses(2);
    const script = commands
      .replaceAll(/(?:\/var)?\/tmp\//g, `${project.directory}/`)
      .replaceAll('127.0.0.1:9001', core)
      .replaceAll('127.0.0.1:8000', reports);
    const { code, output } = await project.run(script, { REPORTS_ADDRESS: reports });
    expect(code, output).toBe(0);
    expect(output).toContain('"metadata":{"version":"1.0.0","isMember":false}');
    expect(output).toContain('"metadata":[{"id":1,"text":"Welcome"}]');
    expect(output).toContain('"metadata":{"notes":1}');
    const own = readFileSync(join(project.directory, 'notes/certificates/reports.crt'), 'utf8');
    const shared = readFileSync(join(project.directory, 'notes/cluster.crt'), 'utf8');
    expect(own).toContain('BEGIN CERTIFICATE');
    expect(own).not.toBe(shared);
    await project.idle();
  });
});
