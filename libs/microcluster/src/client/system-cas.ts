/** The CAs that this machine trusts. By default, Node uses only the list that it was built with. */
import { readFileSync } from 'node:fs';
import tls from 'node:tls';

/** Where Debian and Alpine, Red Hat, SUSE, and macOS and the BSDs keep their CAs. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** Returns PEM texts: Node's CAs, those of `NODE_EXTRA_CA_CERTS`, and the system's or those of `SSL_CERT_FILE`. */
export function systemCas(): string[] {
  // Node 22.15 and later have this function, which also reads the stores of macOS and Windows.
  if ('getCACertificates' in tls && typeof tls.getCACertificates === 'function')
    return [...tls.getCACertificates('default'), ...tls.getCACertificates('system')];
  const { SSL_CERT_FILE, NODE_EXTRA_CA_CERTS } = process.env;
  const files = [...(SSL_CERT_FILE ? [SSL_CERT_FILE] : BUNDLES), NODE_EXTRA_CA_CERTS ?? ''];
  return [...tls.rootCertificates, ...files.flatMap(readIfPossible)];
}

function readIfPossible(file: string): string[] {
  try {
    return [readFileSync(file, 'utf8')];
  } catch {
    return [];
  }
}
