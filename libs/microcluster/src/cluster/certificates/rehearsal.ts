/** Tests a new key pair with an in-memory TLS handshake before any member depends on it. */
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import tls, { TLSSocket } from 'node:tls';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { memberTls } from '../../client/endpoint.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { generateKeyPair, isSelfMade, type KeyPair } from '../../state/certificates/generate.js';

/** Whether a key pair is presented by a listener, or by this member as a client of its peers. */
export type Role = 'server' | 'client';

/** The handshake takes milliseconds, but much longer on a busy machine. */
const LIMIT_MS = 20_000;
const KIND_OF_KEY =
  'TLS 1.3 cannot use a key of this kind; take one on the curve P-256 or P-384, Ed25519, or RSA';

/**
 * Checks that members can use a matching certificate and key. OpenSSL loads keys that TLS 1.3 does not support, and
 * certificates that are not issued for servers. A member that presented one would be unreachable.
 *
 * @returns the problem, or `undefined` if the key pair works
 */
export async function handshakeFault(pair: KeyPair, role: Role): Promise<string | undefined> {
  const other = await generateKeyPair({ commonName: 'rehearsal' });
  try {
    const isKnown = await (role === 'server' ? shakeHands(pair, other) : shakeHands(other, pair));
    return isKnown ? undefined : KIND_OF_KEY;
  } catch (error) {
    return explain(error);
  }
}

/**
 * Tests a key pair that the operator has put in the state directory, before it identifies the member.
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR`
 */
export async function requireUsable(
  stateDir: string,
  name: 'server' | 'cluster',
  pair: KeyPair,
): Promise<void> {
  if (isSelfMade(pair.certificate, name)) return;
  const fault = await handshakeFault(pair, name === 'server' ? 'client' : 'server');
  if (fault === undefined) return;
  const reason = `${fault} (files ${name}.crt and ${name}.key in ${stateDir})`;
  throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
}

/**
 * Performs a mutual TLS handshake.
 *
 * @returns whether the server received the client's certificate. A client that cannot sign with its key presents none.
 * @throws the client's error if the handshake fails
 */
async function shakeHands(server: KeyPair, client: KeyPair): Promise<boolean> {
  const secureContext = tls.createSecureContext({
    cert: server.certificate,
    key: server.privateKey,
    minVersion: 'TLSv1.3',
  });
  const [near, far] = duplexPair();
  const answering = new TLSSocket(near, {
    isServer: true,
    secureContext,
    requestCert: true,
    rejectUnauthorized: false,
  });
  // Server-side errors also reach the client, which reports them.
  answering.on('error', () => undefined).on('_tlsError', () => undefined);
  const calling = tls.connect({ ...memberTls([server.certificate], client), socket: far });
  const signal = timeLimit(LIMIT_MS);
  try {
    await Promise.all([
      once(answering, 'secure', { signal }),
      once(calling, 'secureConnect', { signal }),
    ]);
    return answering.getPeerX509Certificate() !== undefined;
  } finally {
    calling.on('error', () => undefined).destroy();
    answering.destroy();
  }
}

function explain(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === 'INVALID_PURPOSE') {
    return 'its key usage does not allow a TLS server; have it issued for "serverAuth"';
  }
  if (/HANDSHAKE_FAILURE|SIGNATURE_ALGORITHM/.test(code)) return KIND_OF_KEY;
  return `members would refuse it: ${errorMessage(error)}`;
}
