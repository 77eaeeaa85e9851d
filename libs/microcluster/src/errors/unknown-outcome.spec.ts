/** An unknown outcome reaches a client as 500 `OUTCOME_UNKNOWN`, wherever it arose and whatever wraps it. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DQLITE_ERRORS, DqliteError } from '@microcluster/dqlite';
import { QueryFailedError } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MicroclusterClient } from '../client/microcluster-client.js';
import { TargetProxy } from '../core-api/target-proxy.js';
import type { RawReply } from '../http/core-router/core-route.js';
import { sendRaw } from '../http/core-router/send-raw.js';
import { respondWithError } from '../protocol/raw-response.js';
import { describeError } from './error-mapping.js';
import { describeUncaught } from './uncaught-error.js';
import { MicroclusterError } from './microcluster-error.js';
import { noLeader } from './no-leader.js';

const UNKNOWN = { status: 500, code: 'OUTCOME_UNKNOWN' };
const aborted = new DqliteError('ABORTED', { what: 'A request' });
const unknown = new DqliteError(
  'OUTCOME_UNKNOWN',
  { address: 'a:1', reason: 'it was cancelled' },
  { cause: aborted },
);

const WRAPPERS: readonly ((cause: Error) => Error)[] = [
  (cause) => cause,
  (cause) => new QueryFailedError('COMMIT', [], cause),
  (cause) => new Error('The note was not saved', { cause }),
  (cause) => noLeader('', cause),
  (cause) => new MicroclusterError('BAD_REQUEST', { reason: 'No' }, { cause }),
];

describe('a database error', () => {
  it.each(Object.entries(DQLITE_ERRORS))('%s is reported by its outcome', (code, { outcome }) => {
    const error: DqliteError = Reflect.construct(DqliteError, [code, {}]);
    for (const outer of WRAPPERS) {
      for (const inner of WRAPPERS) {
        const wrapped = outer(inner(error));
        for (const report of [describeError(wrapped), describeUncaught(wrapped)]) {
          const isUnknown = report?.status === UNKNOWN.status && report.code === UNKNOWN.code;
          expect(isUnknown).toBe(outcome === 'unknown' || outcome === 'committed');
        }
      }
    }
  });

  it('does not tell an HTTP client to find the leader', () => {
    const cause = new DqliteError('NOT_LEADER', { address: 'a:1' });
    const text = 'The node at a:1 is not the leader and did not run the request';
    expect(describeError(cause).text).toBe(text);
    expect(describeError(new Error(`${cause.message} (2)`, { cause })).text).toBe(`${text} (2)`);
  });

  it('is not unknown once the client has verified that nothing was committed', () => {
    const resolved = new DqliteError('LEADERSHIP_LOST', { address: 'a:1' }, { cause: unknown });
    expect(describeError(resolved)).toMatchObject({ status: 503, code: 'LEADERSHIP_LOST' });
  });
});

/** A client of a member that responds with `listener`. */
async function clientOf(listener: RequestListener): Promise<MicroclusterClient> {
  const directory = await mkdtemp(join(tmpdir(), 'microcluster-outcome-'));
  const socketPath = join(directory, 'member.socket');
  const server = createServer(listener).listen(socketPath);
  onTestFinished(async () => {
    server.close().closeAllConnections();
    await rm(directory, { recursive: true, force: true });
  });
  await once(server, 'listening');
  return new MicroclusterClient({ socketPath });
}

/** Forwards a request with `?target=` to `client`, and returns the error or the response. */
function forward(client: MicroclusterClient, method: string, signal: AbortSignal) {
  const proxy = new TargetProxy({
    identity: { name: 'c1' },
    coreTables: { read: async () => ({ address: '127.0.0.1:1' }) as never },
    peers: { client: () => client, connect: () => Promise.reject(aborted) },
  });
  const request = { method, path: '/1.0/notes', query: '', headers: {}, body: Buffer.alloc(0) };
  return proxy.forward('c2', { ...request, signal }).catch((error: unknown) => error);
}

describe('a request to another member', () => {
  type Member = (cancel: AbortController) => RequestListener;
  const dies: Member = () => (request) => request.socket.destroy();

  it.each<[string, Member]>([
    ['dies', dies],
    ['is still working when the caller aborts', (cancel) => () => cancel.abort()],
  ])('is unknown if the member %s', async (_what, member) => {
    const cancel = new AbortController();
    const error = await forward(await clientOf(member(cancel)), 'POST', cancel.signal);
    expect(error).toMatchObject({ cause: { status: 500, reason: 'OUTCOME_UNKNOWN' } });
    expect(describeError(error)).toMatchObject(UNKNOWN);
    expect(describeUncaught(error)).toMatchObject(UNKNOWN);
  });

  it.each<[string, RequestListener]>([
    ['dies in its response', (_, reply) => reply.write('{', () => reply.destroy())],
    ['reports an unknown outcome', (_, reply) => respondWithError(reply, unknown)],
    [
      'reports it without an envelope',
      (_, reply) => reply.writeHead(500).end('{"errorCode":"OUTCOME_UNKNOWN"}'),
    ],
  ])(
    'is unknown to the caller of the forwarding member if the target %s',
    async (_what, member) => {
      const target = await clientOf(member);
      const forwarder = await clientOf(async (_request, response) => {
        const reply = await forward(target, 'POST', new AbortController().signal);
        await sendRaw(response, reply as RawReply).catch(() => undefined);
      });
      const error = await forwarder.request('POST', '/1.0/notes').catch((failure) => failure);
      expect(error).toMatchObject({ status: 500, reason: 'OUTCOME_UNKNOWN' });
      expect(describeError(error)).toMatchObject(UNKNOWN);
      expect(describeUncaught(error)).toMatchObject(UNKNOWN);
    },
  );

  it('keeps the code and the cause of its failure', async () => {
    const client = await clientOf(dies(new AbortController()));
    await expect(client.request('POST', '/1.0/notes')).rejects.toMatchObject({
      code: 'DISCONNECTED',
      reason: 'OUTCOME_UNKNOWN',
      cause: { code: 'DISCONNECTED' },
    });
  });

  it('is not unknown if it only reads, or was never sent', async () => {
    const cancel = new AbortController();
    const client = await clientOf(dies(cancel));
    const read = await forward(client, 'GET', cancel.signal);
    const unsent = await forward(client, 'POST', AbortSignal.abort());
    expect([read, unsent].map((error) => describeError(error).code)).toEqual(['FAILED', 'FAILED']);
  });
});
