import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeDaemon, type Reply } from './daemon.fixture.js';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

const CERTIFICATE = `-----BEGIN CERTIFICATE-----
MIIBgjCCASigAwIBAgIUWbVYIVi1Lq2SwuNz1k3mUCqfpZ4wCgYIKoZIzj0EAwIw
-----END CERTIFICATE-----
`;

async function microctl(
  replies: readonly Reply[],
  argv: readonly string[],
  input = '',
  answers?: readonly string[],
) {
  const { stateDir, requests } = await fakeDaemon(...replies);
  const terminal = recordingTerminal({ input, ...(answers && { answers }) });
  const code = await run(['--state-dir', stateDir, ...argv], {}, terminal);
  const { printed, questions, secrets } = terminal;
  return { code, ...printed, requests, questions, secrets };
}

const nothing: Reply = { metadata: {} };

describe('init', () => {
  it('bootstraps and passes --config to the hooks', async () => {
    const { code, out, requests } = await microctl(
      [nothing],
      ['init', 'c1', '127.0.0.1:9001', '--bootstrap', '--config', 'a=1, b=x=y', '--config', 'c='],
    );
    expect({ code, out }).toEqual({ code: 0, out: '' });
    expect(requests).toEqual([
      [
        'POST',
        '/core/control',
        {
          bootstrap: true,
          config: { a: '1', b: 'x=y', c: '' },
          join_token: '',
          address: '127.0.0.1:9001',
          name: 'c1',
        },
      ],
    ]);
  });

  const join = ['init', 'c2', '[::1]:9002'];

  it('joins with a token from standard input', async () => {
    const { requests, err } = await microctl([nothing], [...join, '--token', '-'], 'abc\n');
    expect(requests[0]?.[2]).toMatchObject({ bootstrap: false, join_token: 'abc\n', name: 'c2' });
    expect(err).toBe('');
  });

  it('joins with a token from a file, and names one that cannot be read', async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'token-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const file = path.join(directory, 'token');
    const missing = await microctl([], [...join, '--token-file', file]);
    expect(missing.err).toContain(`Error: The token cannot be read from ${file}: ENOENT`);
    await writeFile(file, '');
    const empty = await microctl([], [...join, '--token-file', file]);
    expect(empty.err).toBe(`Error: The file ${file} is empty\n`);
    // PowerShell writes redirected output as UTF-16.
    await writeFile(file, Buffer.from('\ufeffabc', 'utf16le'));
    const { requests, err } = await microctl([nothing], [...join, '--token-file', file]);
    expect(requests[0]?.[2]).toMatchObject({ join_token: 'abc' });
    expect(err).toBe('');
    await chmod(directory, 0o755);
    const open = await microctl([nothing], [...join, '--token-file', file]);
    expect(open).toMatchObject({ code: 0, err: expect.stringContaining(`the token in ${file}`) });
    await chmod(file, 0o600);
    expect((await microctl([nothing], [...join, '--token-file', file])).err).toBe('');
  });

  it('rejects "-" as a backup file, because the user means standard output', async () => {
    const { code, err } = await microctl([], ['backup', '-']);
    expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('Pass a file name') });
  });

  it('writes no backup to a file that is named like an S3 URL', async () => {
    const { code, err } = await microctl([], ['backup', 's3://bucket/a.mcb']);
    expect([code, err]).toEqual([1, expect.stringContaining('Pass a file name')]);
  });

  it.each(['backup', 'support'])('%s overwrites no file without --yes', async (command) => {
    const directory = await mkdtemp(path.join(tmpdir(), 'backup-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const file = path.join(directory, 'monday');
    await writeFile(file, 'precious');
    expect(await microctl([], [command, file])).toMatchObject({
      requests: [],
      code: 1,
      err: expect.stringContaining(`Pass --yes to overwrite ${file}`),
    });
  });

  it('prompts before it overwrites a backup', async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'backup-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const file = path.join(directory, 'monday.mcb');
    await writeFile(file, 'precious');
    const { requests, code, err } = await microctl([], ['backup', file], '', ['no']);
    expect({ requests, code, err }).toEqual({
      requests: [],
      code: 1,
      err: 'Error: Aborted; nothing was changed\n',
    });
  });

  it.each([[[]], [['--token', '-']]])(
    'prompts for the token without echoing it, given %j',
    async (options) => {
      const { requests, secrets } = await microctl([nothing], [...join, ...options], '', ['abc']);
      expect(secrets).toEqual(['Join token for c2 (input is hidden): ']);
      expect(requests[0]?.[2]).toMatchObject({ join_token: 'abc' });
    },
  );

  it('warns about a token on the command line, and joins with it', async () => {
    const { requests, code, err } = await microctl([nothing], [...join, '--token', 'abc']);
    expect(requests[0]?.[2]).toMatchObject({ join_token: 'abc' });
    expect(code).toBe(0);
    expect(err).toMatch(/^Warning: every user of this machine can read a token in a command line/);
  });

  it.each([
    [[], 'Option must be one of bootstrap or token'],
    [['--bootstrap', '--token-file', 'x'], 'Option must be one of bootstrap or token'],
    [['--token', '-', '--token-file', 'x'], 'Pass either --token or --token-file, not both'],
    [['--token', '-'], 'There is no token on standard input'],
  ])('sends no request with %j', async (options, message) => {
    const { requests, code, err } = await microctl([], [...join, ...options]);
    expect({ requests, code, err }).toEqual({ requests: [], code: 1, err: `Error: ${message}\n` });
  });

  it("prints the daemon's error message unchanged", async () => {
    const rejection = { status: 500, error: 'Unable to initialize cluster: Database is online' };
    const result = await microctl([rejection], ['init', 'c1', '127.0.0.1:9001', '--bootstrap']);
    expect(result).toMatchObject({
      code: 1,
      out: '',
      err: 'Error: Unable to initialize cluster: Database is online\n',
    });
  });
});

describe('cluster', () => {
  const member = {
    name: 'c1',
    address: '127.0.0.1:9001',
    certificate: '',
    role: 'voter',
    schema_internal_version: 6,
    schema_external_version: 1,
    last_heartbeat: '2026-01-02T03:04:05.6Z',
    status: 'ONLINE',
    extensions: 'items',
    secret: '',
  };

  it('list prints a table', async () => {
    const { out, requests } = await microctl([{ metadata: [member] }], ['cluster', 'list']);
    expect(requests).toEqual([['GET', '/core/1.0/cluster', undefined]]);
    expect(out).toBe(
      [
        '+------+----------------+-------+-------------+--------+',
        '| NAME |    ADDRESS     | ROLE  | FINGERPRINT | STATUS |',
        '+------+----------------+-------+-------------+--------+',
        '| c1   | 127.0.0.1:9001 | voter |             | ONLINE |',
        '+------+----------------+-------+-------------+--------+',
        '',
      ].join('\n'),
    );
  });

  it('list warns that it is stale if the cluster has no leader', async () => {
    const aged = { metadata: [member], headers: { age: '12' } };
    const { code, err } = await microctl([aged], ['cluster', 'list']);
    expect({ code, err }).toEqual({
      code: 0,
      err: 'Warning: this member cannot reach a leader, and may itself be cut off; the names and roles are 12 s old\n',
    });
  });

  it('list prints JSON as the API returned it', async () => {
    const { out } = await microctl([{ metadata: [member] }], ['cluster', 'list', '-f', 'json']);
    expect(out).toBe(`${JSON.stringify([member])}\n`);
  });

  it('list prints yaml with the identity of a member nested', async () => {
    const { out } = await microctl([{ metadata: [member] }], ['cluster', 'list', '-f', 'yaml']);
    expect(out).toMatch(
      /^- clustermemberlocal:\n {4}name: c1\n {4}address: 127\.0\.0\.1:9001\n {4}certificate: ""\n {2}role: voter\n {2}schema_internal_version: 6\n {2}schema_external_version: 1\n {2}last_heartbeat: 2026-01-02T03:04:05\.6Z\n {2}status: ONLINE\n {2}extensions: items\n {2}secret: ""\n$/,
    );
  });

  it('list fails on an invalid certificate', async () => {
    const broken = { ...member, certificate: CERTIFICATE };
    const { code, err } = await microctl([{ metadata: [broken] }], ['cluster', 'list']);
    expect(code).toBe(1);
    expect(err).toContain('Error: The certificate of "c1" cannot be read');
  });

  /** The response that identifies the local member. */
  const server = (name: string): Reply => ({
    metadata: { name, address: '127.0.0.1:9001', version: '1.0.0', ready: true, extensions: [] },
  });

  it('remove names the member and passes --force on', async () => {
    const argv = ['cluster', 'remove', 'c3', '--force'];
    const { requests } = await microctl([server('c1'), nothing], argv);
    expect(requests.at(-1)).toEqual(['DELETE', '/core/1.0/cluster/c3?force=1', undefined]);
  });

  it('remove succeeds and warns about each skipped step', async () => {
    const skipped = [{ step: 'reset', reason: 'the member cannot be reached' }];
    const argv = ['cluster', 'remove', 'c3', '--force'];
    const { code, out, err } = await microctl([server('c1'), { metadata: { skipped } }], argv);
    expect({ code, out }).toEqual({ code: 0, out: '' });
    expect(err).toMatch(
      /^Warning: the step "reset" was skipped: the member cannot be reached\nc3 had .*\n$/,
    );
  });

  it('remove explains how to rotate the cluster key', async () => {
    const { err } = await microctl([server('c1'), nothing], ['cluster', 'remove', 'c3']);
    expect(err).toMatch(
      /^c3 had the key of the cluster certificate and .* run: microctl --state-dir \S+ certificates renew --cluster\n$/,
    );
  });

  it('remove says to rotate the key on another member if the local member was removed', async () => {
    const { err } = await microctl([server('c3'), nothing], ['cluster', 'remove', 'c3']);
    expect(err).toMatch(
      /; to rotate it, on another member, run: microctl certificates renew --cluster\n$/,
    );
  });

  it('remove prompts, and proceeds only on yes', async () => {
    // The removal plan first requests the report, the member table and the version.
    const none: Reply = { status: 503, error: 'Database is offline' };
    const declined = await microctl([none, none], ['cluster', 'remove', 'c3'], '', ['no']);
    expect(declined).toMatchObject({
      code: 1,
      questions: ['Remove c3 from the cluster? (yes/no): '],
      err: expect.stringContaining('Error: Aborted; nothing was changed\n'),
    });
    expect(declined.requests.filter(([method]) => method === 'DELETE')).toEqual([]);
    const agreed = await microctl(
      [none, none, server('c1'), nothing],
      ['cluster', 'remove', 'c3'],
      '',
      ['yes'],
    );
    expect(agreed.requests.at(-1)).toEqual(['DELETE', '/core/1.0/cluster/c3', undefined]);
    const confirmed = await microctl(
      [server('c1'), nothing],
      ['cluster', 'remove', 'c3', '--yes'],
      '',
      [],
    );
    expect(confirmed).toMatchObject({ code: 0, questions: [] });
  });

  it('remove passes the address of a member that exists only in the Raft configuration', async () => {
    const argv = ['cluster', 'remove', 'c3', '--address', '[::1]:1'];
    const { requests } = await microctl([server('c1'), nothing], argv);
    expect(requests.at(-1)).toEqual([
      'DELETE',
      '/core/1.0/cluster/c3?address=%5B%3A%3A1%5D%3A1',
      undefined,
    ]);
  });

  it('reports an unexpected response', async () => {
    const { err } = await microctl([{ metadata: [{ name: 1 }] }], ['cluster', 'list']);
    expect(err).toContain('Unexpected response from the daemon for the list of members');
  });
});

describe('the describe command', () => {
  const info = { name: 'c1', address: '127.0.0.1:9001', version: '1.2.3', ready: true };
  const config = { name: 'c1', address: '127.0.0.1:9001', servers: {}, 'failure-domain': 3 };

  it('prints the identity and the configuration of the member', async () => {
    const replies = [{ metadata: info }, { metadata: config }];
    const { out, requests } = await microctl(replies, ['describe']);
    expect(requests.map(([, path]) => path)).toEqual([
      '/core/1.0',
      '/core/1.0/daemon/config?in-force=true',
    ]);
    expect(out).toBe(
      'name: c1\naddress: 127.0.0.1:9001\nversion: 1.2.3\nready: true\nservers: {}\nfailure-domain: 3\n',
    );
  });

  it('omits the configuration if the daemon has no such endpoint', async () => {
    const { code, out } = await microctl(
      [{ metadata: info }, { status: 404, error: 'not found' }],
      ['describe', '-f', 'json'],
    );
    expect({ code, out }).toEqual({ code: 0, out: `${JSON.stringify(info)}\n` });
  });

  it('prints the available fields for a daemon that is not a member yet', async () => {
    const metadata = { ...info, address: '', ready: false };
    const { code, out } = await microctl([{ metadata }], ['describe', '-f', 'json']);
    expect({ code, out }).toEqual({ code: 0, out: `${JSON.stringify(metadata)}\n` });
  });
});

describe('tokens', () => {
  it('add prints a token that is valid for three hours', async () => {
    const { out, requests } = await microctl([{ metadata: 'dG9rZW4=' }], ['tokens', 'add', 'c2']);
    expect(out).toBe('dG9rZW4=\n');
    expect(requests[0]?.[2]).toEqual({ name: 'c2', expire_after: 10_800_000_000_000 });
  });

  it('add requests a token for any name only with --any-name', async () => {
    const argv = ['tokens', 'add', 'x', '-e', '0', '--any-name'];
    const { requests } = await microctl([{ metadata: 'dG9r' }], argv);
    expect(requests[0]?.[2]).toEqual({ name: 'x', expire_after: 0, any_name: true });
  });

  it('add rejects a negative lifetime', async () => {
    const result = await microctl([], ['tokens', 'add', 'c2', '--expire-after=-5m']);
    expect(result).toMatchObject({ code: 1, out: '', requests: [] });
    expect(result.err).toContain('"-5m" is negative; use 0 for a token that never expires');
  });

  it('list prints times as Go does', async () => {
    const tokens = [
      { name: 'c2', token: 'abc', expires_at: '0001-01-01T00:00:00Z' },
      { name: 'c10', token: 'def', expires_at: '2026-01-02T03:04:05.6Z' },
    ];
    const { out } = await microctl([{ metadata: tokens }], ['tokens', 'list', '-f', 'csv']);
    expect(out).toBe(
      'c2,abc,0001-01-01 00:00:00 +0000 UTC\nc10,def,2026-01-02 03:04:05.6 +0000 UTC\n',
    );
  });

  it('revoke names the token', async () => {
    const { requests } = await microctl([nothing], ['tokens', 'revoke', 'c2']);
    expect(requests).toEqual([['DELETE', '/core/1.0/tokens/c2', undefined]]);
  });
});

describe('certificates', () => {
  it.each([
    [[], 'POST', '/core/control/certificate', 'this member'],
    [['--cluster'], 'PUT', '/core/1.0/cluster/certificates/cluster?generate=1', 'the cluster'],
  ])('renew %j lets the daemon generate the certificate', async (options, method, route, owner) => {
    const { requests, out } = await microctl([nothing], ['certificates', 'renew', ...options]);
    expect(requests).toEqual([[method, route, undefined]]);
    expect(out).toBe(`Replaced the certificate of ${owner}.\n`);
  });

  it('names the members that do not have the new certificate yet', async () => {
    const reply = { metadata: { members: { c3: 'it does not respond' } } };
    expect(await microctl([reply], ['certificates', 'renew', '--cluster'])).toMatchObject({
      out: 'Replaced the certificate of the cluster, except on c3.\n',
      err: expect.stringMatching(/^c3: it does not respond\n.*remove it and rotate again/),
    });
  });

  it('renew requires a key with the certificate', async () => {
    const { requests, err } = await microctl([], ['certificates', 'renew', 'x.crt', '--cluster']);
    expect({ requests, err }).toEqual({
      requests: [],
      err: 'Error: Missing key file: pass both the certificate and its key\n',
    });
  });
});

describe('sql', () => {
  const select = {
    type: 'select',
    columns: ['id', 'name'],
    rows: [
      [1, 'anvil'],
      [2, null],
    ],
    rows_affected: 0,
  };
  const exec = { type: 'exec', columns: null, rows: null, rows_affected: 3 };

  it('reads .schema from standard input, and rejects other dot commands', async () => {
    const { out, requests } = await microctl(
      [{ metadata: { text: 'x' } }],
      ['sql', '-'],
      '.schema\r\n',
    );
    expect([out, requests[0]?.[1]]).toEqual(['x', '/core/internal/sql?schema=1']);
    const { code, err } = await microctl([], ['sql', '.tables']);
    expect([code, err]).toEqual([
      1,
      'Error: Unsupported dot command ".tables"; use .dump or .schema\n',
    ]);
  });

  it('prints rows as a table', async () => {
    const { out, requests } = await microctl(
      [{ metadata: { Results: [select] } }],
      ['sql', 'select 1'],
    );
    expect(requests[0]?.[2]).toEqual({ query: 'select 1' });
    expect(out).toBe(
      [
        '+----+-------+',
        '| id | name  |',
        '+----+-------+',
        '| 1  | anvil |',
        '| 2  | NULL  |',
        '+----+-------+',
        '',
      ].join('\n'),
    );
  });

  it('numbers several results', async () => {
    const { out } = await microctl([{ metadata: { Results: [exec, exec] } }], ['sql', 'a; b']);
    expect(out).toBe('=> Query 0:\n\nRows affected: 3\n\n=> Query 1:\n\nRows affected: 3\n\n');
  });

  it('prints nothing if there are no results', async () => {
    expect(await microctl([{ metadata: { Results: null } }], ['sql', ';'])).toMatchObject({
      code: 0,
      out: '',
    });
  });

  it('reads the query from standard input', async () => {
    const { requests } = await microctl(
      [{ metadata: { Results: [exec] } }],
      ['sql', '-'],
      'delete from x',
    );
    expect(requests[0]?.[2]).toEqual({ query: 'delete from x' });
  });

  it.each([
    ['.dump', '/core/internal/sql?schema=0'],
    ['.schema', '/core/internal/sql?schema=1'],
  ])('%s prints the text of %s', async (query, path) => {
    const { out, requests } = await microctl(
      [{ metadata: { text: 'BEGIN;\nCOMMIT;\n' } }],
      ['sql', query],
    );
    expect(requests).toEqual([['GET', path, undefined]]);
    expect(out).toBe('BEGIN;\nCOMMIT;\n');
  });

  it('sends a large script in one request to a daemon that has no imports', async () => {
    const script = `DELETE FROM x -- ${'é'.repeat(3 * 1024 * 1024)}`;
    const replies = [{ status: 404, error: 'not found' }, { metadata: { Results: [exec] } }];
    const { out, requests } = await microctl(replies, ['sql', '--transaction', '-'], script);
    expect(out).toBe('Rows affected: 3\n');
    expect(requests).toEqual([
      ['GET', '/core/control/imports', undefined],
      ['POST', '/core/internal/sql?transaction=1', { query: script }],
    ]);
  });

  it('warns of a dump with join tokens', async () => {
    const text = `BEGIN;\nINSERT INTO core_token_records VALUES(1,'c2','secret',NULL);\nCOMMIT;\n`;
    const { out, err } = await microctl([{ metadata: { text } }], ['sql', '.dump']);
    expect(out).toBe(text);
    expect(err).toMatch(/^Warning: the dump contains join tokens/);
  });

  it("rejects a dump that contains the cluster's members and tokens", async () => {
    const text =
      'BEGIN;\nCREATE TABLE IF NOT EXISTS "core_cluster_members" (\n  id INTEGER\n);\nCOMMIT;\n';
    const { code, err, requests } = await microctl([], ['sql', '-'], text);
    expect({ code, requests }).toEqual({ code: 1, requests: [] });
    expect(err).toContain('the dump of a whole cluster');
  });
});

describe('an interrupted command', () => {
  it('aborts its request and exits with 130', async () => {
    const { stateDir } = await fakeDaemon(nothing);
    const terminal = recordingTerminal();
    const code = await run(
      ['--state-dir', stateDir, 'shutdown'],
      {},
      terminal,
      AbortSignal.abort(),
    );
    expect({ code, ...terminal.printed }).toEqual({ code: 130, out: '', err: 'Interrupted\n' });
  });

  it('warns that the daemon may still complete a change', async () => {
    const { stateDir, requests } = await fakeDaemon({ beginning: '{' });
    const terminal = recordingTerminal();
    const interrupt = new AbortController();
    const over = run(['--state-dir', stateDir, 'shutdown'], {}, terminal, interrupt.signal);
    await vi.waitFor(() => expect(requests).toHaveLength(1), 10_000);
    interrupt.abort();
    expect(await over).toBe(130);
    expect(terminal.printed.err).toBe(
      'Interrupted; the daemon may still complete the operation, so check before you retry it\n',
    );
  });
});

describe('waitready', () => {
  const notYet: Reply = { status: 503, error: 'Daemon is not ready yet' };

  it('polls until the daemon is ready', async () => {
    const { code, requests } = await microctl([notYet, nothing], ['waitready']);
    expect(code).toBe(0);
    expect(requests).toHaveLength(2);
  });

  it('times out with the last error', async () => {
    const { code, err } = await microctl(
      Array.from({ length: 10 }, () => notYet),
      ['waitready', '-t', '0.7'],
    );
    expect(code).toBe(1);
    expect(err).toBe(
      'Error: MicroCluster still not running after context deadline exceeded: Daemon is not ready yet\n',
    );
  });
});

it('shutdown sends a shutdown request', async () => {
  const { code, out, requests } = await microctl([nothing], ['shutdown']);
  expect({ code, out }).toEqual({ code: 0, out: '' });
  expect(requests).toEqual([['POST', '/core/control/shutdown?timeout_ms=120000', undefined]]);
});

it('shows requests with --verbose', async () => {
  const { err } = await microctl([nothing], ['--verbose', 'shutdown']);
  expect(err).toBe('POST /core/control/shutdown\n');
});

describe('events', () => {
  const time = '2026-01-02T03:04:05.678Z';
  const common = { id: '0a-1', time, member: 'c2' };
  const all = [
    { type: 'gap', time, after: '0a-0' },
    { type: 'member-joined', ...common, address: '127.0.0.1:9002', role: 'spare' },
    { type: 'role-changed', ...common, from: 'spare', to: 'voter' },
    { type: 'leader-changed', ...common, from: 'c1', to: null },
    { type: 'member-offline', ...common, last_heartbeat: '2026-01-02T03:03:05Z' },
    { type: 'member-online', ...common, last_heartbeat: time },
    {
      type: 'schema-upgraded',
      ...common,
      from: { internal: 6, external: 1 },
      to: { internal: 6, external: 2 },
    },
    { type: 'certificate-updated', ...common, certificate: 'cluster', from: null, to: 'ab' },
    { type: 'backup-failed', ...common, message: 'A backup failed:\nfull', destination: 's3' },
    { type: 'of-a-later-release', ...common },
    { type: 'member-left', ...common, address: '127.0.0.1:9002', role: 'voter' },
  ];

  it('prints one line per event until the daemon closes the stream', async () => {
    const { code, out, requests } = await microctl([{ events: all }], ['events']);
    expect(code).toBe(0);
    expect(requests).toEqual([['GET', '/core/1.0/events', undefined]]);
    const at = '2026-01-02T03:04:05Z  ';
    expect(out).toBe(
      [
        'events may be missing before this one (the daemon has none after "0a-0")',
        'c2 joined at 127.0.0.1:9002 as spare',
        'c2 is now voter (was spare)',
        'leader changed to none (was c1)',
        'c2 is offline (last heartbeat 2026-01-02T03:03:05Z)',
        'c2 is online again',
        'c2 upgraded to application schema 2 and framework schema 6 (was application schema 1 and framework schema 6)',
        'c2 presents a new certificate "cluster": ab',
        'c2: A backup failed: full',
        'c2 left',
      ]
        .map((line) => `${at}${line}\n`)
        .join(''),
    );
  });

  it('prints one JSON object per line', async () => {
    const { out } = await microctl([{ events: all.slice(0, 2) }], ['events', '-f', 'json']);
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual(all.slice(0, 2));
  });

  it('rejects an unknown format before sending a request', async () => {
    const { code, err, requests } = await microctl([], ['events', '-f', 'yaml']);
    expect({ code, err, requests }).toEqual({
      code: 1,
      err: 'Error: Invalid format "yaml"\n',
      requests: [],
    });
  });

  it('cluster list --watch prints the list again after events', async () => {
    const list = (role: string): Reply => ({
      metadata: [
        {
          name: 'c2',
          address: 'a',
          certificate: '',
          role,
          schema_internal_version: 6,
          schema_external_version: 1,
          last_heartbeat: '2026-01-01T00:00:00Z',
          status: 'ONLINE',
        },
      ],
    });
    const { code, out, requests } = await microctl(
      [{ events: all.slice(1, 3) }, list('spare'), list('voter')],
      ['cluster', 'list', '--watch', '-f', 'csv'],
    );
    expect(code).toBe(0);
    expect(requests.map(([, path]) => path)).toEqual([
      '/core/1.0/events',
      '/core/1.0/cluster',
      '/core/1.0/cluster',
    ]);
    expect(out).toBe('c2,a,spare,,ONLINE\n\nc2,a,voter,,ONLINE\n');
  });

  it('--watch cannot be combined with --local', async () => {
    const { code, err } = await microctl([], ['cluster', 'list', '--watch', '--local']);
    expect({ code, err }).toEqual({
      code: 1,
      err: 'Error: --watch needs the daemon and cannot be combined with --local\n',
    });
  });
});
