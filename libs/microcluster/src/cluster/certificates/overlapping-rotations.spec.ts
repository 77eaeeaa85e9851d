/**
 * Tests a rotation of the cluster certificate that starts while members are still catching up with the previous one.
 */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ConsoleLogger } from '@nestjs/common';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustedConnections } from '../../state/trust/trusted-connections.js';
import { trustEntry } from '../../state/trust/trusted-member.js';
import { Failpoints, type Failpoint } from '../member/failpoints.js';
import { Peers } from '../peers/peers.js';
import { CertificateCatchUp } from './catch-up.js';
import { wireOf } from './check-key-pair.js';
import { PendingCertificateUpdates } from './pending-certificate-updates.js';
import { KEY_PROOF_PATH, KeyProofs } from './key-proofs.js';
import { LocalCertificates } from './local-certificates.js';
import { previousCertificates } from './previous-certificates.js';

const pair = () => generateKeyPair({ commonName: 'cluster' });
const [first, second, third, own] = await Promise.all([pair(), pair(), pair(), pair()]);

/** Starts a peer that presents this certificate and records its requests. */
async function peerPresenting({ certificate: cert, privateKey: key }: KeyPair, proofs: KeyProofs) {
  const other = { address: '', sent: [] as string[] };
  const server = createServer({ cert, key }, async (request, response) => {
    const isProof = request.url === KEY_PROOF_PATH;
    if (!isProof) other.sent.push(`${request.url}`);
    const metadata = isProof ? await proofs.sign(request.socket) : {};
    response.end(JSON.stringify({ type: 'sync', status: 'Success', status_code: 200, metadata }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  other.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return other;
}

/** Creates a member that has the first certificate and no listeners, and a peer that presents `presented`. */
async function memberWithPeer(presented: KeyPair) {
  const directory = await mkdtemp(path.join(tmpdir(), 'rotations-'));
  const state = await StateDirectory.open(directory);
  onTestFinished(async () => {
    await state.close();
    await rm(directory, { recursive: true, force: true });
  });
  const logger = new ConsoleLogger({ logLevels: ['fatal'] });
  const timeouts = { probe: 60_000 };
  const args = parseDaemonArgs({ stateDir: directory, version: '1', logger, timeouts }, {});
  const identity = new MemberIdentity({ name: 'c1', address: '', server: own, cluster: first });
  const trust = {
    list: () => [trustEntry({ name: 'c2', address: other.address, certificate: own.certificate })],
    byFingerprint: () => trust.list()[0],
    connections: new TrustedConnections(),
  };
  const proofs = new KeyProofs({ state, identity, trust });
  const other = await peerPresenting(presented, proofs);
  const at = new Map<Failpoint, () => Promise<void>>();
  const common = { args, state, identity, trust, proofs, logger };
  const local = new LocalCertificates({
    ...common,
    declared: { additionalNamed: () => undefined },
    servers: { refreshCertificates: async () => undefined },
    management: { refreshCertificate: async () => undefined },
    listeners: { has: () => false, setKeyPair: () => undefined },
    failpoints: new Failpoints((point) => at.get(point)?.()),
    isMember: () => true,
    refreshTrust: async () => undefined,
  });
  const peers = new Peers(identity, trust, args, logger);
  const pendingUpdates = new PendingCertificateUpdates(state.certificatesPath);
  const catchUp = new CertificateCatchUp({ ...common, peers, local, pendingUpdates });
  const round = () => catchUp.round(AbortSignal.timeout(60_000));
  return { other, directory, identity, local, at, round };
}

describe('a previous certificate', () => {
  it('is dropped once all members have presented the current one twice', async () => {
    const { identity, local, round } = await memberWithPeer(second);
    await local.replace('cluster', second);
    await round();
    expect(identity.previousCertificates).toContain(first.certificate);
    await round();
    expect(identity.previousCertificates).toEqual([]);
  });

  it('stays on disk if the second check happens during the next rotation', async () => {
    const { directory, local, at, round } = await memberWithPeer(second);
    await local.replace('cluster', second);
    await round();
    at.set('rotation:previous-stored', round);

    await local.replace('cluster', third);

    expect(await previousCertificates.load(directory)).toContain(second.certificate);
  });

  it('is still accepted if the next rotation happens during the second check', async () => {
    const { other, identity, local, round } = await memberWithPeer(second);
    await local.replace('cluster', second);
    await local.replace('cluster', third);

    await local.forgetPrevious(fingerprintOf(second.certificate));

    expect(identity.previousCertificates).toContain(second.certificate);
    await round();
    expect(other.sent).toEqual([
      `/core/1.0/cluster/certificates/cluster?replaces=${fingerprintOf(second.certificate)}`,
    ]);
  });
});

describe('a member that already presents the announced certificate', () => {
  it.each([
    ['late', first, fingerprintOf(first.certificate)],
    ['again', second, undefined],
  ])(
    'is not reverted by a peer that receives the preceding certificate %s',
    async (_, present, replaces) => {
      const { other, identity, local, round } = await memberWithPeer(third);
      await local.replace('cluster', present);
      await local.announce('cluster', wireOf(third));

      await local.replace('cluster', second, replaces);
      await round();

      expect(other.sent).toEqual([]);
      expect(identity.knownClusterCertificates).toEqual(
        [second, third, first].map((item) => item.certificate),
      );
    },
  );

  it('is not reverted when the cluster returns to a previous certificate', async () => {
    const { other, local, round } = await memberWithPeer(first);
    await local.replace('cluster', second);
    await local.announce('cluster', wireOf(first));

    await round();

    expect(other.sent).toEqual([]);
  });
});
