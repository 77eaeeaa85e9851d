/** Which servers get a private key. Each has the cluster key, and answers at the address of the member c2. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { trustEntry } from '../../state/trust/trusted-member.js';
import { timeoutsOf } from '../../settings/settings.fixture.js';
import { KeyProofs } from './key-proofs.js';
import { KeyRecipients } from './key-recipients.js';
import { pendingIdentityFile } from './pending-identity.js';

const [cluster, c1, c2, c3] = await Promise.all(
  ['cluster', 'c1', 'c2', 'c3'].map((commonName) => generateKeyPair({ commonName })),
);
const entries = Object.entries({ c2, c3 }).map(([name, { certificate }]) =>
  trustEntry({ name, address: '127.0.0.1:1', certificate }),
);
const trust = {
  byFingerprint: (wanted: string) => entries.find((it) => it.fingerprint === wanted),
};
const identity = new MemberIdentity({ name: 'c1', address: '', server: c1, cluster });
const proofs = new KeyProofs({ state: { path: '' }, identity, trust });

type Prove = (request: IncomingMessage, response: ServerResponse) => Promise<unknown>;

const signWith =
  (server: KeyPair, pending?: KeyPair): Prove =>
  async ({ socket }) => {
    const state = { path: await mkdtemp(path.join(tmpdir(), 'key-proof-')) };
    try {
      if (pending) await pendingIdentityFile.write(state.path, pending);
      return await new KeyProofs({ state, identity: { name: 'c2', server }, trust }).sign(socket);
    } finally {
      await rm(state.path, { recursive: true });
    }
  };

const callBackAs =
  (name: string): Prove =>
  async (request, response) => {
    if (request.method === 'GET') response.statusCode = 404;
    else proofs.recordCallback((await json(request)).nonce, name);
  };

/** Tries to send a key to a server, and returns whether it has arrived. */
async function getsKey(prove: Prove): Promise<boolean> {
  let hasKey = false;
  const server = createServer(
    { cert: cluster.certificate, key: cluster.privateKey },
    async (request, response) => {
      hasKey ||= request.method === 'PUT';
      const metadata = hasKey ? {} : await prove(request, response);
      response.end(
        JSON.stringify({ type: response.statusCode === 200 ? 'sync' : 'error', metadata }),
      );
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const recipients = new KeyRecipients({
    args: { timeouts: timeoutsOf(60_000) },
    identity,
    proofs,
  });
  onTestFinished(async () => {
    recipients.close();
    await once(server.close(), 'close');
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await recipients
    .client({ ...entries[0], address })
    .then((client) => client.request('PUT', '/key', { body: {} }))
    .catch(() => undefined);
  return hasKey;
}

it.each([
  ["signs with the member's key", signWith(c2)],
  ['was interrupted while it rotated to that key', signWith(c1, c2)],
  ['calls back as the member', callBackAs('c2')],
])('sends the key to a server that %s', async (_, prove) => {
  expect(await getsKey(prove)).toBe(true);
});

it.each<[string, Prove]>([
  ['gives no proof', async () => ({})],
  ['signs with the cluster key', signWith({ ...c2, privateKey: cluster.privateKey })],
  ['signs as another member', signWith(c3)],
  ['calls back as another member', callBackAs('c3')],
  [
    'closes the connection of its proof',
    (request, response) => signWith(c2)(request, response.setHeader('Connection', 'close')),
  ],
])('sends no key to a server that %s', async (_, prove) => {
  expect(await getsKey(prove)).toBe(false);
});

it('rejects the proof of another connection', async () => {
  let recorded: unknown;
  const replay: Prove = async (...exchange) => (recorded ??= await signWith(c2)(...exchange));
  expect([await getsKey(replay), await getsKey(replay)]).toEqual([true, false]);
});
