import { expect, it } from 'vitest';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { failure, startRecordingServer } from '../../client/recording-server.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import {
  explainRejectedHostName,
  requireHostNameSupport,
  requireUsableAddress,
  type HostNameDeps,
} from './host-names.js';

const signal = new AbortController().signal;
const LITERAL_REQUIRED = { status: 400, reason: 'LITERAL_ADDRESS_REQUIRED' };
const joiner = { name: 'c3', address: 'localhost:8443' };

/** The leader `c1`, and the member `c2` at `address`. */
function cluster(own: string, address: string, trusted: string): HostNameDeps {
  const entry = (name: string, at: string) => ({
    name,
    address: at,
    certificate: '',
    fingerprint: '',
  });
  return {
    identity: { name: 'c1' },
    trust: { list: () => [entry('c1', own), entry('c2', address)] },
    peers: { with: (to, call) => call(new MicroclusterClient({ address: to, trusted })) },
  };
}

it('accepts the first host name only if every member confirms that it can use it', async () => {
  const keyPair = await generateKeyPair({ commonName: 'c2' });
  const goMember = await startRecordingServer({ keyPair });
  goMember.respond = () => ({ status: 404, text: failure(404, 'not found') });
  const trusted = keyPair.certificate;
  const address = `127.0.0.1:${goMember.port}`;
  const literal = cluster('10.0.0.1:8443', address, trusted);
  try {
    await expect(requireUsableAddress(literal, joiner, signal)).rejects.toMatchObject({
      ...LITERAL_REQUIRED,
      message: expect.stringMatching(/^The member "c2" .* needs literal addresses/),
    });
  } finally {
    await goMember.close();
  }
  await expect(requireUsableAddress(literal, joiner, signal)).rejects.toMatchObject({
    status: 503,
  });
  await requireUsableAddress(literal, { name: 'c3', address: '10.0.0.3:8443' }, signal);
  await requireUsableAddress(cluster('c1:8443', address, trusted), joiner, signal);
});

it('rejects a joiner that cannot use host names only if a member has one', () => {
  const members = [{ address: '10.0.0.1:8443' }, { address: 'c2:8443' }];
  requireHostNameSupport(members.slice(0, 1), { name: 'c3' });
  requireHostNameSupport(members, { name: 'c3', host_names: true });
  expect(() => requireHostNameSupport(members, { name: 'c3' })).toThrow(
    expect.objectContaining(LITERAL_REQUIRED),
  );
});

it("explains a Go member's parse error, and no other", () => {
  const fromGo = new Error('ParseAddr("c3"): unable to parse IP');
  expect(explainRejectedHostName('c3:8443', fromGo)).toMatchObject(LITERAL_REQUIRED);
  expect(explainRejectedHostName('10.0.0.3:8443', fromGo)).toBeUndefined();
  expect(explainRejectedHostName('c3:8443', new Error('not found'))).toBeUndefined();
});
