/** Compiles the example programs of the previous release against today's packages, and runs them. */
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../../libs/engine/support/run.mjs';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { PREVIOUS } from '../support/previous-release.js';
import { REPOSITORY, runFile } from '../support/programs.js';

const TIMEOUT_MS = 120_000;
const COMPILER = join(REPOSITORY, 'node_modules/@typescript/native/bin/tsc');

describe('the previous release', () => {
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'microcluster-release-'));
    const archive = join(import.meta.dirname, `${PREVIOUS}.tar.gz`);
    await runFile('tar', ['--extract', '--file', archive, '--directory', directory]);
    await symlink(join(REPOSITORY, 'node_modules'), join(directory, 'node_modules'));
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  const node = (...args: string[]) =>
    run(process.execPath, args, { cwd: directory, timeoutMs: TIMEOUT_MS });

  const compile = (project: string) =>
    node(COMPILER, '--project', project, '--pretty', 'false', '--checkers', '1');

  it('microd and microctl compile, bootstrap a cluster, store an item and shut down', async () => {
    // `extends` does not inherit the references to the release's own libraries.
    const project = { extends: './src/tsconfig.app.json', compilerOptions: { outDir: 'dist' } };
    await writeFile(join(directory, 'tsconfig.json'), JSON.stringify(project));
    expect(await compile('tsconfig.json')).toEqual({ code: 0, output: '' });

    const program = join(directory, 'dist/microd/main.js');
    await using cluster = await DaemonCluster.prepare(1, { program });
    const member = cluster.member(1);
    const microctl = async (...args: string[]) => {
      const result = await node('dist/microctl/main.js', '--state-dir', member.stateDir, ...args);
      expect(result.code, result.output).toBe(0);
      return result.output;
    };
    await member.start();
    await microctl('init', member.name, member.address, '--bootstrap');
    expect((await member.request('POST', '/1.0/items', { name: 'anvil' })).status).toBe(200);
    expect(await microctl('sql', 'SELECT name FROM items')).toContain('anvil');
    expect(await microctl('cluster', 'list')).toContain(member.address);
    await microctl('shutdown');
    expect(await member.exit()).toEqual({ code: 0, signal: null });
  });

  it('examples/notes compiles, bootstraps a cluster and serves its first note', async () => {
    const compiled = await compile('examples/notes/tsconfig.build.json');
    expect(compiled).toEqual({ code: 0, output: '' });

    const program = join(directory, 'examples/notes/dist/main.js');
    await using cluster = await DaemonCluster.prepare(1, { program });
    const member = cluster.member(1);
    const [reports = ''] = await freeAddresses(1);
    Object.assign(member.nextEnvironment, { STATE_DIR: member.stateDir, REPORTS_ADDRESS: reports });
    await member.start();
    await member.bootstrap();
    const notes = await member.request('GET', '/1.0/notes');
    expect(notes.metadata, notes.text).toEqual([{ id: 1, text: 'Welcome' }]);
    expect(await member.stop()).toEqual({ code: 0, signal: null });
  });
});
