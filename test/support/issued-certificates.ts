/** Certificates that OpenSSL issues, for 127.0.0.1. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const curve = (name: string) => `ec -pkeyopt ec_paramgen_curve:${name}`;

/**
 * @param options.key and `caKey` are values of `-newkey`, and `sign` has further options of `openssl x509`
 * @returns the chain and its key, and the two certificates of the chain
 */
export function issueCertificate({
  key = curve('P-256'),
  caKey = curve('P-256'),
  extension = '',
  sign = '',
} = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'issued-'));
  const script = `
    openssl req -x509 -nodes -days 90 -subj /CN=Issuer -keyout ca.key -out ca.crt -newkey ${caKey}
    printf 'subjectAltName=IP:127.0.0.1\\n${extension}' > extensions
    openssl req -new -nodes -subj /CN=box -keyout box.key -out box.csr -newkey ${key}
    openssl x509 -req -in box.csr -CA ca.crt -CAkey ca.key -days 90 -extfile extensions -out box.crt ${sign}`;
  try {
    execFileSync('bash', ['-ec', script], { cwd: directory, stdio: 'pipe' });
    const [leaf, issuer, privateKey] = ['box.crt', 'ca.crt', 'box.key'].map((name) =>
      readFileSync(join(directory, name), 'utf8'),
    );
    return { certificate: leaf + issuer, privateKey, leaf, issuer };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
