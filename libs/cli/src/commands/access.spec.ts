/** `microctl console`, `api-tokens`, `sessions` and `audit`. */
import { describe, expect, it } from 'vitest';
import { fakeDaemon, type Reply } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const TIME = '2030-01-02T03:04:05.678Z';

async function microctl(argv: string[], replies: Reply[], environment = {}) {
  const { stateDir, requests } = await fakeDaemon(...replies);
  const terminal = recordingTerminal();
  const code = await run(argv, { ...environment, STATE_DIR: stateDir }, terminal);
  return { code, requests, ...terminal.printed };
}

describe('console', () => {
  const url = 'https://10.0.0.1:8444/#code=abc';
  const link = { metadata: { url, code: 'abc', expires_at: TIME, fingerprint: 'AB:CD' } };
  const noSetup = { metadata: { link: null } };

  it('prints only the link on standard output, and names the person who ran sudo', async () => {
    expect(await microctl(['console'], [noSetup, link], { SUDO_USER: 'ops' })).toEqual({
      code: 0,
      requests: [
        ['GET', '/core/control/setup-link', undefined],
        ['POST', '/core/control/login-links', { name: 'ops', scopes: ['admin'] }],
      ],
      out: `${url}\n`,
      err: expect.stringMatching(/ops with the scopes admin.*2030-01-02T03:04:05Z.*AB:CD/s),
    });
  });

  it('sends the given name and scopes', async () => {
    const argv = ['console', '--name', 'night shift', '--scopes', 'viewer, backup'];
    const { requests } = await microctl(argv, [noSetup, link]);
    expect(requests[1]?.[2]).toEqual({ name: 'night shift', scopes: ['viewer', 'backup'] });
  });

  it('explains that a Go daemon does not support it', async () => {
    const unknown = { status: 404, error: 'not found' };
    expect(await microctl(['console'], [unknown])).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining('Upgrade it first'),
    });
  });
});

describe('api-tokens create', () => {
  const created = {
    metadata: {
      id: '1',
      name: 'ci',
      scopes: ['backup'],
      created_at: TIME,
      created_by: 'ops',
      expires_at: null,
      last_used_at: null,
      token: 'secret',
      warning: null,
    },
  };

  it.each([
    [[], undefined],
    [['-e', '0'], 0],
    [['-e', '90d'], 7_776_000],
    [['-e', '1ms'], 1],
  ])('prints only the token, and converts the lifetime %j', async (flags, seconds) => {
    const argv = ['api-tokens', 'create', 'ci', '--scopes', 'backup', ...flags];
    const { out, requests } = await microctl(argv, [created]);
    expect(out).toBe('secret\n');
    expect(requests[0]?.[2]).toEqual({
      name: 'ci',
      scopes: ['backup'],
      expires_in_seconds: seconds,
    });
  });
});

describe('sessions revoke', () => {
  it('warns if the revocation was not replicated', async () => {
    const replies = [{ metadata: { replicated: false } }];
    expect(await microctl(['sessions', 'revoke', 'a/b'], replies)).toEqual({
      code: 0,
      requests: [['DELETE', '/core/1.0/sessions/a%2Fb', undefined]],
      out: '',
      err: expect.stringContaining('cut off'),
    });
  });
});

describe('audit', () => {
  const entry = (action: string) => ({
    id: action,
    time: TIME,
    member: 'c1',
    actor: 'ops',
    kind: 'local',
    source: null,
    action,
    target: null,
    outcome: 'succeeded',
    detail: null,
  });

  it('follows the pages up to the limit, keeps their order, and warns about a gap', async () => {
    const { out, err, requests } = await microctl(
      ['audit', '-n', '3', '--actor', 'ops', '-f', 'csv'],
      [
        { metadata: { entries: [entry('z'), entry('y')], next: 'y', complete: false } },
        { metadata: { entries: [entry('x')], next: 'x', complete: true } },
      ],
    );
    expect(requests.map(([, path]) => path)).toEqual([
      '/core/1.0/audit?limit=3&actor=ops',
      '/core/1.0/audit?limit=1&actor=ops&before=y',
    ]);
    expect(out.match(/(?<=local,)\w/g)).toEqual(['z', 'y', 'x']);
    expect(err).toContain('only this member');
  });
});
