/** Tests a join request against members with scripted responses. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { requestAdmission } from './join-request.js';

const TIMEOUT_MS = 60_000;
const NO_LEADER = { status: 503, error: 'The cluster has no leader at the moment' };
const REJECTION = { status: 500, error: 'membership is inconsistent' };

const cluster = await generateKeyPair({ commonName: 'cluster' });
const joiner = await generateKeyPair({ commonName: 'c3' });

interface ScriptedResponse {
  readonly status: number;
  readonly error: string;
}

/** Starts a member that sends these responses in turn, and repeats the last. @returns its address and request count */
async function member(...responses: readonly ScriptedResponse[]) {
  let calls = 0;
  const server = createServer(
    { key: cluster.privateKey, cert: cluster.certificate },
    (_, response) => {
      const { status, error } = responses[Math.min(calls, responses.length - 1)] ?? REJECTION;
      calls += 1;
      response.writeHead(status, { 'content-type': 'application/json', connection: 'close' });
      response.end(JSON.stringify({ type: 'error', error, error_code: status, metadata: null }));
    },
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { address: `127.0.0.1:${port}`, calls: () => calls };
}

function join(joinAddresses: readonly string[]): Promise<unknown> {
  const deps = {
    identity: { clientIdentity: joiner, server: joiner },
    upgrades: { versions: { internal: 6, external: 0 }, extensions: [] },
    args: {
      timeouts: {
        request: TIMEOUT_MS,
        statement: TIMEOUT_MS,
        stall: 60_000,
        ready: TIMEOUT_MS,
        probe: TIMEOUT_MS,
        handover: TIMEOUT_MS,
      },
      routes: {},
    },
    logger: silentLogger,
  };
  const fingerprint = fingerprintOf(cluster.certificate);
  const token = { name: 'c3', secret: 'ab'.repeat(32), fingerprint, joinAddresses };
  const watch = { beforeRequest: async () => undefined, maybeAdmitted: () => undefined };
  const request = { name: 'c3', address: '127.0.0.1:9' };
  return requestAdmission(deps, token, request, new AbortController().signal, watch);
}

it('stops at a rejection, even if another member has no leader', async () => {
  const members = [await member(REJECTION), await member(NO_LEADER)];
  await expect(join(members.map(({ address }) => address))).rejects.toThrow(REJECTION.error);
  expect(members.map(({ calls }) => calls())).toEqual([1, 1]);
});

it('retries while there is no leader', async () => {
  const one = await member(NO_LEADER, NO_LEADER, REJECTION);
  await expect(join([one.address])).rejects.toThrow(`3 join attempts were unsuccessful`);
});

it('explains an unknown token', async () => {
  const one = await member({ status: 404, error: 'CoreTokenRecord not found' });
  await expect(join([one.address])).rejects.toThrow('create a new one with "tokens add"');
});

it('explains that a cluster on loopback cannot be joined from another machine', async () => {
  await expect(join([await freeAddress()])).rejects.toThrow(
    /nothing listens there; .*; the token lists only loopback addresses/,
  );
});
