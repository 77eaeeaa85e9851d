/** How `microctl` chooses between a state directory and a management server. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ApplicationCommand } from './application-command.js';
import { fakeDaemon, fakeManagementServer } from './daemon.fixture.js';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

const OK = { metadata: {} };
let directory: string;
let token: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'microctl-target-'));
  token = join(directory, 'token');
  await writeFile(token, 'secret\n');
});
afterAll(() => rm(directory, { recursive: true }));

async function microctl(argv: string[], environment = {}, commands: ApplicationCommand[] = []) {
  const terminal = recordingTerminal();
  const variables = { MICROCLUSTER_API_TOKEN_FILE: token, ...environment };
  const code = await run(argv, variables, terminal, undefined, { commands });
  return { code, ...terminal.printed };
}

it('prefers a flag to both variables, and does not guess between the variables', async () => {
  const [local, remote] = await Promise.all([fakeDaemon(OK), fakeManagementServer(OK)]);
  const both = { STATE_DIR: local.stateDir, MICROCLUSTER_URL: remote.url };
  const counts = () => [local.requests.length, remote.requests.length];
  expect((await microctl(['shutdown'], both)).err).toContain('Both STATE_DIR and MICROCLUSTER_URL');
  expect((await microctl(['shutdown', '--url', ''], both)).err).toContain('--url is empty');
  expect(
    (await microctl(['shutdown', '--state-dir', ''], { MICROCLUSTER_URL: remote.url })).err,
  ).toContain('--state-dir is empty');
  expect(counts()).toEqual([0, 0]);
  await microctl(['shutdown', '--url', remote.url], both);
  expect(counts()).toEqual([0, 1]);
  await microctl(['shutdown', '--state-dir', local.stateDir], both);
  expect(counts()).toEqual([1, 1]);
});

it.each([
  ['init c1 127.0.0.1:1 --bootstrap', 'does not work with --url'],
  ['cluster list --local', 'does not work with --url'],
  ['cluster list 127.0.0.1:1', 'does not work with --url'],
  ['describe 127.0.0.1:1', 'does not work with --url'],
  ['cluster edit', 'does not work with --url'],
  ['cluster load', 'does not work with --url'],
  ['support archive.tar.gz', 'does not work with --url'],
  ['shutdown --state-dir /nowhere', 'either --state-dir or --url'],
  ['shutdown --api-token-file /nowhere', '"/nowhere" cannot be read'],
  ['shutdown --api-token-file=', 'Missing API token'],
])('rejects "%s" without a request', async (line, text) => {
  const { url, requests } = await fakeManagementServer();
  const { code, err } = await microctl(['--url', url, ...line.split(' ')]);
  expect({ code, err, requests }).toEqual({
    code: 1,
    err: expect.stringContaining(text),
    requests: [],
  });
});

it.each([
  ['waitready', 401, 'The API token is unknown', '--api-token-file'],
  ['jobs list', 401, 'The API token is unknown', '--api-token-file'],
  ['backups list', 401, 'The API token is unknown', '--api-token-file'],
  ['cluster list', 403, 'not authorized', '--management-address'],
  ['audit', 404, 'not found', 'path of the URL'],
  ['shutdown', 504, 'Gateway Timeout', 'may still have taken effect'],
])('adds advice if "%s" gets %i', async (line, status, error, text) => {
  const { url } = await fakeManagementServer({ status, error });
  const { code, err } = await microctl(line.split(' '), { MICROCLUSTER_URL: url });
  expect(code).toBe(1);
  expect(err).toMatch(new RegExp(`^Error: ${error}\\. .*${text}.*\\n$`));
});

it.each([
  [401, 1],
  [503, 0],
])(
  'after an event stream, reports a revoked token but not a shutdown (%i)',
  async (status, code) => {
    const { url } = await fakeManagementServer({ events: [] }, { status, error: 'rejected' });
    expect(await microctl(['--url', url, 'events'])).toMatchObject({ code });
  },
);

it("sends an application's request to the URL, and stops a command that reads the state directory", async () => {
  const { url, requests } = await fakeManagementServer(OK);
  const commands: ApplicationCommand[] = [
    {
      usage: 'ask',
      description: '',
      run: async ({ request }) => void (await request('GET', '/core/features/a')),
    },
    {
      usage: 'read',
      description: '',
      run: async ({ stateDir, terminal }) => terminal.out(stateDir),
    },
  ];
  expect(await microctl(['--url', `${url}/prefix`, 'ask'], {}, commands)).toMatchObject({
    code: 0,
  });
  expect(requests).toEqual([['GET', '/prefix/core/features/a', undefined]]);
  expect((await microctl(['--url', url, 'read'], {}, commands)).err).toContain(
    'not work with --url',
  );
});

it("leaves --url to an application's command that declares it", async () => {
  const hook: ApplicationCommand = {
    usage: 'hook',
    description: '',
    options: { '-u, --url <url>': 'the URL to call' },
    run: async ({ options, stateDir, terminal }) =>
      terminal.out(`${String(options['url'])} ${stateDir}`),
  };
  const { out } = await microctl(['hook', '--url', 'a', '--state-dir', '/nowhere'], {}, [hook]);
  expect(out).toBe('a /nowhere');
});
