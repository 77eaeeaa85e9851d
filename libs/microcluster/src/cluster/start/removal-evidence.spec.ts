/** Which responses prove a removal. The server has an unknown cluster certificate, and the address of the member c2. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { timeoutsOf } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { trustEntry } from '../../state/trust/trusted-member.js';
import { KeyProofs } from '../certificates/key-proofs.js';
import { provesRemoval } from './removal-evidence.js';

const [cluster, unknown, c1, c2] = await Promise.all(
  ['cluster', 'unknown', 'c1', 'c2'].map((commonName) => generateKeyPair({ commonName })),
);
const peer = trustEntry({ name: 'c2', address: '127.0.0.1:1', certificate: c2.certificate });
const trust = { byFingerprint: (wanted) => (wanted === peer.fingerprint ? peer : undefined) };
const identity = new MemberIdentity({ name: 'c1', address: '', server: c1, cluster });

it.each([
  ["a confirmation with the peer's key", true, { removed: true, key: c2 }],
  ["a denial with the peer's key", false, { removed: false, key: c2 }],
  ['a confirmation from a reinstalled machine', false, { removed: true, key: unknown }],
  ['a confirmation without a proof', false, { removed: true }],
])('%s: %s', async (_, expected, { removed, key }) => {
  const signer = key && new KeyProofs({ state: { path: '' }, identity: { server: key }, trust });
  const server = createServer(
    { cert: unknown.certificate, key: unknown.privateKey },
    async ({ socket }, response) => {
      const metadata = { removed, proofs: await signer?.sign(socket) };
      response.end(JSON.stringify({ type: 'sync', metadata }));
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server[Symbol.asyncDispose]());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const deps = { args: { timeouts: timeoutsOf(60_000) }, identity, trust };

  expect(await provesRemoval(deps, { ...peer, address }, AbortSignal.timeout(60_000))).toBe(
    expected,
  );
});
