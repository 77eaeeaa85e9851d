/** The ways in which a request can present a credential, and the ways in which that credential ends. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LOCAL_ACTOR } from '../../http/access/actor.js';
import { openMember } from './credentials.fixture.js';
import { MemberCredentials } from './member-credentials.js';
import { Tickets } from './tickets.js';

const GRANT = { id: 'a', name: 'ops', scopes: ['viewer'], expires_at: Infinity };
const REJECTED = { status: 401 };

async function open() {
  const member = await openMember();
  const tickets = new Tickets(member);
  const credentials = new MemberCredentials({ ...member, tickets });
  const closed = new AbortController();
  onTestFinished(() => closed.abort());
  const authenticate = ({ token = '', query = {}, ...request }) =>
    credentials.authenticate({
      method: 'GET',
      path: '/file',
      scope: 'backup',
      query: new URLSearchParams(query),
      headers: { authorization: `Bearer ${token}` },
      closed: closed.signal,
      ...request,
    });
  return { ...member, tickets, authenticate };
}

describe.each([
  {
    kind: 'a session',
    issue: ({ sessions }) => sessions.issue({ ...GRANT, expires_at: Date.now() + 3_600_000 }),
    revoke: ({ sync }) => sync.revoke({ id: 'a', expires_at: Date.now() + 3_600_000 }),
  },
  {
    kind: 'an API token',
    issue: ({ apiTokens }) =>
      apiTokens.create(LOCAL_ACTOR, { ...GRANT, expires_in_seconds: 3_600 }),
    revoke: ({ apiTokens }) => apiTokens.revoke('ops'),
  },
])('$kind', ({ issue, revoke }) => {
  it('is rejected in a URL, even beside a valid header', async () => {
    const member = await open();
    const { token } = await issue(member);
    await expect(member.authenticate({ token, query: { page: '1', token } })).rejects.toMatchObject(
      REJECTED,
    );
  });

  it('ends its open requests and its tickets when it is revoked', async () => {
    const member = await open();
    const { token } = await issue(member);
    const { actor, ended } = await member.authenticate({ token });
    const ticket = member.tickets.issue(actor, token, '/file');

    await revoke(member);

    expect(ended.aborted).toBe(true);
    await expect(member.authenticate({ token })).rejects.toMatchObject(REJECTED);
    await expect(member.authenticate({ query: { ticket } })).rejects.toMatchObject(REJECTED);
  });

  it('ends an open request at its expiry, even after another request has closed', async () => {
    vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const member = await open();
    const { token } = await issue(member);
    const { actor, ended } = await member.authenticate({ token });
    const other = new AbortController();
    await member.authenticate({ token, closed: other.signal });
    other.abort();

    vi.setSystemTime(Date.now() + 3_599_000);
    vi.advanceTimersByTime(1_000);

    expect(ended.aborted).toBe(true);
    // It also limits the credentials that this actor issues.
    expect(actor.expiresAt).toEqual(new Date());
  });
});

describe('a ticket', () => {
  it('works once', async () => {
    const { tickets, authenticate } = await open();
    const query = { b: '2', a: '1', ticket: tickets.issue(GRANT, undefined, '/file?a=1&b=2') };
    expect((await authenticate({ query })).actor).toMatchObject({ scopes: ['viewer'] });
    await expect(authenticate({ query })).rejects.toMatchObject(REJECTED);
  });

  it.each([{ path: '/other' }, { method: 'DELETE' }, { query: { target: 'n2' } }])(
    'is rejected for a request with %j',
    async (change) => {
      const { tickets, authenticate } = await open();
      const query = { ...change.query, ticket: tickets.issue(GRANT, undefined, '/file') };
      await expect(authenticate({ ...change, query })).rejects.toMatchObject(REJECTED);
    },
  );
});
