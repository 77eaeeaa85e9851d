import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import {
  startRecordingServer,
  type RecordingServer,
} from '../../client/recording-server.fixture.js';
import type { HeartbeatInfo } from '../../protocol/schemas.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { sendHeartbeat } from './send-heartbeat.js';

let keyPair: KeyPair;
let server: RecordingServer;
let client: MicroclusterClient;

beforeEach(async () => {
  keyPair = await generateKeyPair({ commonName: 'cluster' });
  server = await startRecordingServer({ keyPair });
  const address = `127.0.0.1:${server.port}`;
  client = new MicroclusterClient({ address, trusted: keyPair.certificate, timeoutMs: 10_000 });
});
afterEach(async () => {
  await client.close();
  await server.close();
});

function heartbeatOf(leader: string): HeartbeatInfo {
  return {
    begin_round: false,
    max_schema_internal: 1,
    max_schema_external: 2,
    cluster_members: {},
    leader_address: leader,
    dqlite_roles: { '10.0.0.1:8443': 'voter' },
  };
}

describe('sendHeartbeat', () => {
  it('sends the same request as the client, and encodes each round separately', async () => {
    const peers = {
      with: <T>(_address: string, call: (to: typeof client) => Promise<T>) => call(client),
    };
    const { signal } = new AbortController();
    const first = heartbeatOf('10.0.0.1:8443');
    await client.heartbeat(first);
    await sendHeartbeat(peers, 'one', first, signal);
    await sendHeartbeat(peers, 'other', first, signal);
    await sendHeartbeat(peers, 'one', heartbeatOf('10.0.0.2:8443'), signal);
    const [byClient, one, other, next] = server.requests.map(({ method, url, headers, body }) => ({
      method,
      url,
      type: headers['content-type'],
      body,
    }));
    expect(one).toEqual(byClient);
    expect(other).toEqual(byClient);
    expect(next?.body).toContain('10.0.0.2:8443');
  });
});
