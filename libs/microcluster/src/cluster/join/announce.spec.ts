/** Tests a joiner's announcement over real connections. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NOTIFIER_USER_AGENT } from '../../client/exchange.js';
import {
  failure,
  startRecordingServer,
  type RecordingServer,
} from '../../client/recording-server.fixture.js';
import { silentLogger, timeoutsOf } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustedConnections } from '../../state/trust/trusted-connections.js';
import { Peers } from '../peers/peers.js';
import { announce } from './announce.js';

const NAMES = ['c1', 'c2', 'c3'];
const TIMEOUTS = timeoutsOf(10_000);
const pair = await generateKeyPair({ commonName: 'c4' });
const self = { name: 'c4', address: '127.0.0.1:1', certificate: pair.certificate };
let members: RecordingServer[];
let peers: Peers;

beforeEach(async () => {
  members = await Promise.all(NAMES.map(() => startRecordingServer({ keyPair: pair })));
  const identity = new MemberIdentity({ ...self, server: pair, cluster: pair });
  const trusted = members.map(({ port }, at) => ({
    name: NAMES[at] ?? '',
    address: `127.0.0.1:${port}`,
    certificate: pair.certificate,
    fingerprint: '',
  }));
  peers = new Peers(
    identity,
    { list: () => trusted, connections: new TrustedConnections() },
    { timeouts: TIMEOUTS, routes: {} },
    silentLogger,
  );
});
afterEach(() => Promise.all(members.map((member) => member.close())));

/** For each member, whether each of its requests was for that member alone or to be passed on to the others. */
function requests(): readonly (readonly string[])[] {
  return members.map((member) =>
    member.requests.map(({ headers }) =>
      headers['user-agent'] === NOTIFIER_USER_AGENT ? 'alone' : 'pass on',
    ),
  );
}

function reject(member: RecordingServer | undefined): void {
  if (member) member.respond = () => ({ status: 403, text: failure(403, 'not authorized') });
}

describe('a joiner', () => {
  it('requests no propagation if all members trust it', async () => {
    expect(await announce(peers, self)).toHaveLength(3);
    expect(requests()).toEqual([['alone'], ['alone'], ['alone']]);
  });

  it('asks one member to notify the others if some do not trust it yet', async () => {
    reject(members[0]);
    reject(members[2]);
    expect(await announce(peers, self)).toHaveLength(3);
    expect(requests()).toEqual([['alone'], ['alone', 'pass on'], ['alone']]);
  });

  it('fails if no member trusts it', async () => {
    members.forEach(reject);
    await expect(announce(peers, self)).rejects.toThrow(
      'Failed to confirm new member "c4" on any existing system (3): not authorized',
    );
  });
});
