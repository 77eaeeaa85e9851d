/** Tests trust changes that race with heartbeats, on a real trust store and a real peer. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  failure,
  startRecordingServer,
  type RecordingServer,
} from '../../client/recording-server.fixture.js';
import { timeoutsOf } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { Peers } from './peers.js';
import { TrustPropagation } from './trust-propagation.js';

const pair = await generateKeyPair({ commonName: 'c1' });
const TIMEOUTS = timeoutsOf(10_000);

let directory: string;
let trust: TrustStore;
let peer: RecordingServer;
let members: readonly TrustedMember[];
let warnings: unknown[];
let propagation: TrustPropagation;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'trust-'));
  trust = await TrustStore.open(directory);
  peer = await startRecordingServer({ keyPair: pair });
  const { certificate } = pair;
  members = [
    { name: 'c1', address: '127.0.0.1:1', certificate },
    { name: 'c2', address: `127.0.0.1:${peer.port}`, certificate },
  ];
  await trust.replace(members);
  warnings = [];
  const logger = {
    log: () => undefined,
    error: () => undefined,
    warn: (line: unknown) => warnings.push(line),
  };
  const identity = new MemberIdentity({
    name: 'c1',
    address: '127.0.0.1:1',
    server: pair,
    cluster: pair,
  });
  const peers = new Peers(identity, trust, { timeouts: TIMEOUTS, routes: {} }, logger);
  propagation = new TrustPropagation(trust, peers);
});
afterEach(async () => {
  await peer.close();
  await trust.close();
  await rm(directory, { recursive: true });
});

describe('removing a trusted member', () => {
  it('succeeds if a peer has already removed it', async () => {
    peer.respond = () => ({
      status: 500,
      text: failure(500, 'No truststore entry found for node with name "c3"'),
    });
    await propagation.forget('c3');
    expect(peer.requests.map(({ method, url }) => `${method} ${url}`)).toEqual([
      'DELETE /core/internal/truststore/c3',
    ]);
    expect(warnings).toEqual([]);
  });

  it('logs a warning if a peer fails', async () => {
    peer.respond = () => ({ status: 500, text: failure(500, 'The disk is full') });
    await propagation.forget('c3');
    expect(warnings).toMatchObject([{ event: 'truststore-remove-failed', member: 'c2' }]);
  });
});

it('trusts a joiner that a concurrent heartbeat also adds', async () => {
  const joiner = { name: 'c3', address: '127.0.0.1:3', certificate: pair.certificate };
  await Promise.all([
    trust.replace([...members, joiner]),
    propagation.add(joiner, { fanOut: false }),
  ]);
  expect(trust.byName('c3')).toMatchObject(joiner);
});
