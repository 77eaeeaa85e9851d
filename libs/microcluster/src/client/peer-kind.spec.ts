import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../engine/support/folder.fixture.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { errorEnvelope } from '../protocol/envelope.js';
import { respondWithError } from '../protocol/raw-response.js';
import { MicroclusterClient } from './microcluster-client.js';
import { isGoPeer } from './peer-kind.js';

const go = (status: number, text: string) => (response) =>
  response.writeHead(status).end(errorEnvelope(status, text, null));
const nest = (code: 'NOT_FOUND' | 'NOT_IMPLEMENTED') => (response) =>
  respondWithError(response, new MicroclusterError(code, {}));

/** Returns a function that makes the peer respond in the given way, and resolves with the error of a request. */
async function startPeer() {
  const socketPath = join(await temporaryFolder(), 'peer.socket');
  let respond;
  const server = createServer((_request, response) => respond(response));
  await once(server.listen(socketPath), 'listening');
  const client = new MicroclusterClient({ socketPath });
  onTestFinished(async () => {
    await client.close();
    server.close().closeAllConnections();
  });
  return (how) => {
    respond = how;
    return client.request('GET', '/core/internal/report').catch((error: unknown) => error);
  };
}

it.each([
  ['a Go member without the path', 'go', go(404, 'not found')],
  ['a Go member without the method', 'go', go(501, 'not implemented')],
  ['a Nest member without the path', 'nest', nest('NOT_FOUND')],
  ['a Nest member without the method', 'nest', nest('NOT_IMPLEMENTED')],
  ['a member that is starting', undefined, go(503, 'Database is still starting')],
  ['a proxy', undefined, (response) => response.writeHead(404).end('<h1>Not Found</h1>')],
  ['a member that does not respond', undefined, (response) => response.destroy()],
])('takes %s for the kind %s', async (_, kind, respond) => {
  const error = await (await startPeer())(respond);

  expect(error).toHaveProperty('peerKind', kind);
  expect(isGoPeer(error)).toBe(kind === 'go');
});

it('follows a take-over and a return to Go at the same address', async () => {
  const request = await startPeer();

  expect(isGoPeer(await request(go(404, 'not found')))).toBe(true);
  expect(isGoPeer(await request(nest('NOT_FOUND')))).toBe(false);
  expect(isGoPeer(await request(go(404, 'not found')))).toBe(true);
});
