/** Tests a member's connections to a peer, which is a real server. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { nextTurn } from '@microcluster/dqlite/internal/timers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  startRecordingServer,
  type RecordingServer,
} from '../../client/recording-server.fixture.js';
import { silentLogger, timeoutsOf } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { certificateDer, fingerprintOf } from '../../state/certificates/inspect.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustedConnections } from '../../state/trust/trusted-connections.js';
import type { TrustEntry } from '../../state/trust/trusted-member.js';
import { Peers } from './peers.js';

const TIMEOUT_MS = 10_000;
const timeouts = timeoutsOf(TIMEOUT_MS);
const pair = await generateKeyPair({ commonName: 'c1' });
let server: RecordingServer;
let identity: MemberIdentity;
let members: TrustEntry[];
let peers: Peers;

beforeEach(async () => {
  server = await startRecordingServer({ keyPair: pair });
  const { certificate } = pair;
  const address = `127.0.0.1:${server.port}`;
  members = [{ name: 'c2', address, certificate, fingerprint: fingerprintOf(certificate) }];
  identity = new MemberIdentity({ name: 'c1', address: '', server: pair, cluster: pair });
  peers = new Peers(
    identity,
    { list: () => members, connections: new TrustedConnections() },
    { timeouts, routes: {} },
    silentLogger,
  );
});
afterEach(async () => {
  peers.onApplicationShutdown();
  await server.close();
});

const call = () =>
  peers.with(`127.0.0.1:${server.port}`, (client) => client.request('GET', '/core/1.0/x'));

async function ended(socket: Socket | undefined): Promise<void> {
  if (socket?.destroyed === false) await once(socket, 'close');
}

it('sends consecutive requests over one connection', async () => {
  await call();
  await call();
  expect(server.connections).toHaveLength(1);
});

it('presents a rotated certificate immediately, and closes the connection that used the old one', async () => {
  await call();
  identity.server = await generateKeyPair({ commonName: 'c1' });
  await call();
  expect(server.requests[1]?.clientCertificate).toEqual(
    certificateDer(identity.server.certificate),
  );
  await ended(server.connections[0]);
});

it('does not reuse a connection after the cluster certificate is rotated', async () => {
  await call();
  identity.cluster = await generateKeyPair({ commonName: 'cluster' });
  await expect(call()).rejects.toMatchObject({ code: 'UNTRUSTED' });
  expect(server.requests).toHaveLength(1);
  await ended(server.connections[0]);
});

it('keeps no connection to a removed member', async () => {
  await call();
  members = [];
  await call();
  await ended(server.connections[0]);
  await ended(server.connections[1]);
  expect(server.connections).toHaveLength(2);
});

it('closes its connections when the application shuts down', async () => {
  await call();
  peers.onApplicationShutdown();
  await ended(server.connections[0]);
  await call();
  await ended(server.connections[1]);
  expect(server.connections).toHaveLength(2);
});

it.each([
  [{}, 8],
  [{ atOnce: true }, 20],
])('with the options %j, begins %i of 20 calls before the first ends', async (options, count) => {
  const many = Array.from({ length: 20 }, (_, at) => ({ ...members[0], name: `n${at}` }));
  let begun = 0;
  const replies = await peers.callEach(
    many,
    async () => {
      begun += 1;
      await nextTurn();
      return begun;
    },
    options,
  );

  expect(replies[0]).toMatchObject({ answer: count });
  expect(replies.map(({ member }) => member)).toEqual(many);
});
