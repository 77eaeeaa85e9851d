import { mkdtemp, readFile, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { REPOSITORY, runFile, runProgram } from '../support/programs.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

it('fails when the disk fills up while it writes its output', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'full-'));
  try {
    const program = join(REPOSITORY, 'dist/microctl/main.js');
    const file = join(directory, 'printed');
    // A file size limit of one block simulates a full disk.
    const line = `ulimit -f 1; "$0" "$1" completion bash > "$2"`;
    await expect(runFile('sh', ['-c', line, process.execPath, program, file])).rejects.toThrow(
      'Error: EFBIG: file too large',
    );
  } finally {
    await rm(directory, { recursive: true });
  }
});

describe('microctl on an uninitialized daemon', () => {
  let cluster: DaemonCluster;
  let daemon: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.prepare(1, { engine: 'sqlite' });
    daemon = cluster.member(1);
    await daemon.start();
  });
  afterAll(() => cluster.close());

  it('reports that the daemon is ready', async () => {
    expect(await daemon.tryControl('waitready', '--timeout', '5')).toEqual({
      code: 0,
      out: '',
      err: '',
    });
  });

  it.each([
    [['init', 'c_1', '127.0.0.1:1', '--bootstrap'], 'Name can only contain alphanumeric'],
    [['init', '1', '127.0.0.1:1', '--bootstrap'], 'Name cannot be a number'],
    [['init', 'c1', '127.0.0.1:1', '--token', '-'], 'There is no token on standard input'],
    [['cluster', 'list'], 'Database is not yet initialized'],
    [['tokens', 'add', 'c2'], 'Database is not yet initialized'],
    [['tokens', 'list'], 'Database is not yet initialized'],
    [['tokens', 'revoke', 'c2'], 'Database is not yet initialized'],
    [['sql', 'select 1'], 'Database is not yet initialized'],
    [['cluster', 'list', '--local'], 'run microctl init first'],
  ])('rejects %j with a one-line error and changes nothing', async (argv, text) => {
    const { code, out, err } = await daemon.tryControl(...argv);
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(err).toMatch(/^Error: [^\n]+\n$/);
    expect(err).toContain(text);
    expect((await daemon.request('GET', '/core/1.0')).metadata).toMatchObject({ ready: false });
  });

  it('rejects a malformed join token', async () => {
    const { code, err } = await daemon.tryJoin('nonsense');
    expect({ code, err }).toEqual({
      code: 1,
      err: expect.stringMatching(/^Error: [^\n]+\n$/),
    });
  });
});

describe('microctl on a member', () => {
  let cluster: DaemonCluster;
  let daemon: Daemon;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(1, { engine: 'sqlite' });
    daemon = cluster.member(1);
  });
  afterAll(() => cluster.close());

  it('lists the member in every format', async () => {
    await cluster.settled();
    expect(await daemon.control('cluster', 'list', '-f', 'csv')).toMatch(
      new RegExp(`^c1,${daemon.address},voter,[0-9a-f]{64},ONLINE\n$`),
    );
    expect(JSON.parse(await daemon.control('cluster', 'list', '-f', 'json'))).toMatchObject([
      { name: 'c1', address: daemon.address, role: 'voter', status: 'ONLINE' },
    ]);
    expect(await daemon.control('cluster', 'list', '-f', 'yaml')).toMatch(
      /^- clustermemberlocal:\n {4}name: c1\n/,
    );
    expect(await daemon.control('cluster', 'list', '-f', 'compact')).toMatch(/^ NAME /);
    expect(await daemon.control('cluster', 'list')).toContain('| NAME |');
  });

  it('queries the member at a given address instead of the local one', async () => {
    const { address } = daemon;
    expect(await daemon.control('cluster', 'list', address, '-f', 'csv')).toMatch(/^c1,/);
    expect(await daemon.control('--verbose', 'describe', address)).toContain('failure-domain: 0\n');
    const { code, err } = await daemon.tryControl('cluster', 'list', '127.0.0.1:1');
    expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('127.0.0.1:1') });
  });

  it('rejects a second initialization', async () => {
    const { code, err } = await daemon.tryControl('init', 'c1', daemon.address, '--bootstrap');
    expect({ code, err }).toEqual({
      code: 1,
      err: 'Error: Unable to initialize cluster: Database is online\n',
    });
  });

  it('runs SQL, from the command line and from standard input', async () => {
    await daemon.request('POST', '/1.0/items', { name: "it's; fine" });
    expect(await daemon.control('sql', 'SELECT id, name FROM items')).toBe(
      [
        '+----+------------+',
        '| id |    name    |',
        '+----+------------+',
        "| 1  | it's; fine |",
        '+----+------------+',
        '',
      ].join('\n'),
    );
    const both = await runProgram(
      'microctl',
      ['--state-dir', daemon.stateDir, 'sql', '-'],
      process.env,
      "INSERT INTO items(name) VALUES('x;y'); SELECT count(*) AS n FROM items",
    );
    expect(both).toMatchObject({ code: 0, err: '' });
    expect(both.out).toMatch(/^=> Query 0:\n\nRows affected: 1\n\n=> Query 1:\n\n\+/);
    const broken = await daemon.tryControl('sql', 'SELECT nonsense');
    expect(broken.code).toBe(1);
    expect(broken.err).toContain('no such column: nonsense');
  });

  it('dumps the database', async () => {
    const dump = await daemon.control('sql', '.dump');
    expect(dump).toMatch(/^PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n/);
    expect(dump).toContain("INSERT INTO items VALUES(1,'it''s; fine');");
    const schema = await daemon.control('sql', '.schema');
    expect(schema).toContain('core_cluster_members');
    expect(schema).not.toContain('INSERT INTO');
  });

  it('explains why the embedded engine cannot issue a join token', async () => {
    const { code, err } = await daemon.tryControl('tokens', 'add', 'c2');
    expect(code).toBe(1);
    expect(err).toContain('dqlite');
  });

  it('takes STATE_DIR from the environment', async () => {
    const result = await runProgram('microctl', ['cluster', 'list', '-f', 'csv'], {
      ...process.env,
      STATE_DIR: daemon.stateDir,
    });
    expect(result.out).toMatch(/^c1,/);
  });

  it('shuts the daemon down, and then reports that it is not running', async () => {
    expect(await daemon.control('shutdown')).toBe('');
    expect(await daemon.exit()).toEqual({ code: 0, signal: null });
    const { code, err } = await daemon.tryControl('cluster', 'list');
    expect(code).toBe(1);
    expect(err).toContain('it does not exist; start the daemon');
  });
});

/** Commander accounts for most of this. Loading the daemon's modules would add megabytes. */
const MOST_BYTES = 300_000;

it.each(['--version', '--help'])(
  'handles %s without loading the command implementations',
  async (flag) => {
    const coverage = await mkdtemp(join(tmpdir(), 'microctl-'));
    try {
      const { code } = await runProgram('microctl', [flag], {
        ...process.env,
        NODE_V8_COVERAGE: coverage,
      });
      const [file = ''] = await readdir(coverage);
      const { result }: { result: readonly { url: string }[] } = JSON.parse(
        await readFile(join(coverage, file), 'utf8'),
      );
      const loaded = result.map(({ url }) => url).filter((url) => url.startsWith('file:'));
      const sizes = await Promise.all(loaded.map((url) => stat(fileURLToPath(url))));

      expect(code).toBe(0);
      expect(loaded).toContainEqual(expect.stringMatching(/main\.js$/));
      expect(sizes.reduce((sum, { size }) => sum + size, 0)).toBeLessThan(MOST_BYTES);
    } finally {
      await rm(coverage, { recursive: true });
    }
  },
);
