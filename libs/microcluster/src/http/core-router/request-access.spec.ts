/** Which callers the Core API's router admits, with which rights, and which requests it forwards. */
import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { injectRequest } from '../../compat/fastify/inject-request.js';
import { successEnvelope } from '../../protocol/envelope.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { silentLogger } from '../../settings/settings.fixture.js';
import { DETACHED_VIEW } from '../access/daemon-view.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import { Authorizer } from '../authorization/authorizer.js';
import { INJECTED, markRequest } from '../listeners/listener-identity.js';
import { MicroclusterAdapter } from '../routing/microcluster-adapter.js';
import { defineCoreRoute, RawReply } from './core-route.js';

const PATH = '/core/1.0/things';
const VIEWER = { name: 'ops', kind: 'session', scopes: ['viewer'] };
const PEER = { name: 'c2', address: '', fingerprint: '' };
const MEMBER = { name: 'core', assumedCaller: { trusted: true, peer: PEER } };
const UNTRUSTED = { name: 'core' };
const MANAGEMENT = { name: MANAGEMENT_LISTENER };
const onBehalfOf = (actor) => ({
  headers: { 'x-microcluster-actor': encodeURIComponent(JSON.stringify({ ...actor, source: '' })) },
});

/** Serves one route. Every client of the management server has a viewer's session, until `session` aborts. */
function serve(options, handler = ({ actor }) => actor.name, database = { open: true, text: '' }) {
  const adapter = new MicroclusterAdapter();
  const session = new AbortController();
  const forward = vi.fn<() => Promise<object>>(
    async () => new RawReply(200, successEnvelope('forwarded')),
  );
  const authorizer = new Authorizer({
    scopes: new ScopeCatalog(),
    credentials: { authenticate: () => ({ actor: VIEWER, ended: session.signal }) },
    audit: { record() {}, begin() {} },
    logger: silentLogger,
  });
  adapter.attach({ ...DETACHED_VIEW, databaseStatus: () => database });
  adapter.serveManagement(authorizer, { names: () => ['localhost'] });
  adapter.setProxy(forward);
  adapter.addCoreRoute(defineCoreRoute('POST', PATH, options, handler));
  /** Resolves with the handler's result, or with the status of a rejection. */
  const call = async (listener, request = {}) => {
    const response = await injectRequest(
      (incoming, outgoing) => {
        markRequest(incoming, { ...INJECTED, ...listener });
        adapter.dispatch(incoming, outgoing);
      },
      { method: 'POST', url: PATH, ...request },
    );
    return response.statusCode === 200 ? response.json().metadata : response.statusCode;
  };
  return { call, session, forward };
}

describe('a member that forwards a request', () => {
  it("has only the actor's scopes", async () => {
    expect(await serve({ scope: 'sql' }).call(MEMBER)).toBe('c2');
    expect(await serve({ scope: 'sql' }).call(MEMBER, onBehalfOf(VIEWER))).toBe(403);
    expect(await serve({ scope: 'status' }).call(MEMBER, onBehalfOf(VIEWER))).toBe('ops');
  });

  it('is rejected if the actor is anonymous or malformed', async () => {
    const { call } = serve({ scope: 'authenticated' });
    expect(await call(MEMBER, onBehalfOf({ ...VIEWER, kind: 'anonymous' }))).toBe(403);
    expect(await call(MEMBER, onBehalfOf({ ...VIEWER, scopes: 'admin' }))).toBe(400);
  });

  it('sends the actor instead of the credential', async () => {
    const { call, forward } = serve({ scope: 'status', proxyTarget: true });
    await call(MANAGEMENT, { query: { target: 'c2' }, headers: { authorization: 'secret' } });
    const { headers } = forward.mock.calls[0][1];
    expect(headers).not.toHaveProperty('authorization');
    expect(JSON.parse(decodeURIComponent(headers['x-microcluster-actor']))).toMatchObject(VIEWER);
  });
});

it.each([
  ['a member', { proxyTarget: true }, MEMBER, 'forwarded'],
  ['a route that does not allow it', {}, MEMBER, 400],
  ['an untrusted client', { proxyTarget: true, allowUntrusted: true }, UNTRUSTED, 400],
  ['a public management route', { proxyTarget: true, scope: 'public' }, MANAGEMENT, 400],
])('decides about ?target= for %s', async (_name, options, listener, result) => {
  expect(await serve(options).call(listener, { query: { target: 'c3' } })).toBe(result);
});

it('believes only a member that a request is a notification', async () => {
  const { call } = serve({ allowUntrusted: true }, ({ context }) => [context.isNotification]);
  const headers = { 'user-agent': 'lxd-cluster-notifier' };
  expect(await call(MEMBER, { headers })).toEqual([true]);
  expect(await call(MEMBER)).toEqual([false]);
  expect(await call(UNTRUSTED, { headers })).toEqual([false]);
});

it('closes a route while the database waits for an upgrade, and tells only trusted callers', async () => {
  const waiting = { open: false, transactions: true, text: '' };
  const { call } = serve({ stateBeforeTrust: true }, undefined, waiting);
  expect([await call(MEMBER), await call(UNTRUSTED)]).toEqual([503, 403]);
});

describe('the management server', () => {
  it('serves no route without a scope', async () => {
    expect(await serve({ listeners: [MANAGEMENT_LISTENER] }).call(MANAGEMENT)).toBe(404);
  });

  it('serves no unknown host', async () => {
    const request = { headers: { host: 'other.test' } };
    expect(await serve({ scope: 'status' }).call(MANAGEMENT, request)).toBe(421);
  });

  it('enforces a scope that the handler requires', async () => {
    const { call } = serve({ scope: 'status' }, ({ requireScope }) => requireScope('sql'));
    expect(await call(MANAGEMENT)).toBe(403);
  });

  it('keeps the limits for unauthenticated clients on a public route', async () => {
    const onAuthorized = vi.fn<() => void>();
    await serve({ scope: 'public' }).call({ ...MANAGEMENT, onAuthorized });
    expect(onAuthorized).not.toHaveBeenCalled();
  });

  it('does not read the body if the credential has ended during the authentication', async () => {
    const { call, session } = serve({ scope: 'status' });
    session.abort();
    expect(await call(MANAGEMENT, { payload: '{' })).toBe(401);
  });

  it('does not run the handler if the credential has ended during the upload', async () => {
    const { call, session } = serve({ scope: 'status' });
    function* upload() {
      session.abort();
      yield '{}';
    }
    expect(await call(MANAGEMENT, { payload: Readable.from(upload()) })).toBe(401);
  });
});
