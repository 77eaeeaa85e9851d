/** Sends a join request to members with scripted responses. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { ERROR_REASON_HEADER } from '../../protocol/raw-response.js';
import { silentLogger } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { InitializationProgress } from './initialization-journal.js';
import { JoinRequest } from './join-request.js';

const TIMEOUT_MS = 60_000;

const cluster = await generateKeyPair({ commonName: 'cluster' });
const joiner = await generateKeyPair({ commonName: 'c3' });

interface ScriptedResponse {
  readonly status: number;
  readonly error: string;
  readonly reason?: string | undefined;
}

/** Starts a member that sends these responses in turn, and repeats the last. @returns its address and request count */
export async function member(...responses: readonly [ScriptedResponse, ...ScriptedResponse[]]) {
  let calls = 0;
  const server = createServer(
    { key: cluster.privateKey, cert: cluster.certificate },
    (_, response) => {
      const { status, error, reason } =
        responses[Math.min(calls, responses.length - 1)] ?? responses[0];
      calls += 1;
      if (reason !== undefined) response.setHeader(ERROR_REASON_HEADER, reason);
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

export function join(joinAddresses: readonly string[], readyMs = TIMEOUT_MS): Promise<unknown> {
  const deps = {
    identity: { address: '127.0.0.1:9', clientIdentity: joiner, server: joiner },
    get runtime(): never {
      throw new Error('Only a withdrawal needs the runtime');
    },
    upgrades: { versions: { internal: 6, external: 0 }, extensions: [] },
    args: {
      timeouts: {
        request: TIMEOUT_MS,
        statement: TIMEOUT_MS,
        stall: 60_000,
        ready: readyMs,
        probe: TIMEOUT_MS,
        handover: TIMEOUT_MS,
      },
      routes: {},
    },
    logger: silentLogger,
    daemon: new AbortController(),
  };
  const fingerprint = fingerprintOf(cluster.certificate);
  const token = { name: 'c3', secret: 'ab'.repeat(32), fingerprint, joinAddresses };
  // The record already names the members, so the request writes no journal.
  const asked = { addresses: [...joinAddresses], certificate: cluster.certificate };
  const record = { operation: 'join', name: 'c3', cleanupAttempts: 0, asked } as const;
  const progress = new InitializationProgress('/nonexistent', record);
  const request = { name: 'c3', address: deps.identity.address, progress };
  return new JoinRequest(deps, token, request).send(new AbortController().signal);
}
