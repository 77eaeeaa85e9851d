/** The CAs that this machine trusts. By default, Node uses only the list that it was built with. */
// A named import would fail with a SyntaxError on an outdated Node, before the version check can run.
import tls from 'node:tls';

/** Returns PEM texts: Node's CAs, those of `NODE_EXTRA_CA_CERTS`, and the system's or those of `SSL_CERT_FILE`. */
export function systemCas(): string[] {
  return [...tls.getCACertificates('default'), ...tls.getCACertificates('system')];
}
