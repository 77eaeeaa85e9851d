/** Reads the credentials for calling other members from a state directory. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { MicroclusterClientError } from '../errors/client-error.js';
import { hintFor } from '../errors/hints.js';
import { certificatesIn, privateKeyIn } from '../protocol/pem.js';

/** The credentials for mutual TLS with the members of a cluster, as PEM. */
export interface MemberCredentials {
  readonly identity: { readonly certificate: string; readonly privateKey: string };
  /** The cluster certificate. */
  readonly trusted: string;
}

/**
 * Reads the member's key pair and the cluster certificate.
 *
 * @throws MicroclusterClientError `UNREACHABLE`, naming the file that is missing or unreadable
 */
export async function readMemberCredentials(stateDir: string): Promise<MemberCredentials> {
  const certificate = certificatesIn(await read(path.join(stateDir, 'server.crt')));
  const privateKey = privateKeyIn(await read(path.join(stateDir, 'server.key')));
  const trusted = certificatesIn(await read(path.join(stateDir, 'cluster.crt')));
  return { identity: { certificate, privateKey }, trusted };
}

async function read(file: string): Promise<string> {
  const { decodeText } = await import('../protocol/operator-input/decode-text.js');
  try {
    return decodeText(await readFile(file));
  } catch (cause) {
    const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
    const hint = hintFor(code === 'EACCES' ? 'INPUT_ACCESS_DENIED' : 'CREDENTIALS_MISSING');
    const text = `Cannot call other members: ${file} cannot be read; ${hint}`;
    throw MicroclusterClientError.local('UNREACHABLE', text, cause);
  }
}
