/** The files come from OpenSSL, which writes the formats of CAs and of Windows. */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import forge from 'node-forge';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { certificateBlocks } from '../../protocol/pem.js';
import { keyPairIn } from './uploaded-files.js';

const directory = mkdtempSync(join(tmpdir(), 'uploaded-'));
const read = (name: string) => readFileSync(join(directory, name));
const write = (name: string, content: string | Buffer) =>
  writeFileSync(join(directory, name), content);
const upload = (names: string, password?: string) =>
  keyPairIn(
    names.split(' ').map((name) => ({ name, bytes: read(name) })),
    password,
  );

beforeAll(() => {
  const script = `
    new() { openssl req -x509 -nodes -days 9 -subj /CN=$1 -keyout $1.key -out $1.crt -newkey "\${@:2}"; }
    EC='ec -pkeyopt ec_paramgen_curve:P-256'
    new root $EC; new other $EC; new ca rsa:2048 -CA root.crt -CAkey root.key
    new rsa rsa:2048 -CA ca.crt -CAkey ca.key; new ec $EC -CA ca.crt -CAkey ca.key
    cat root.crt other.crt ca.crt > bundle.crt; cat bundle.crt rsa.key rsa.crt > all.pem
    openssl x509 -in rsa.crt -outform der -out rsa.cer; openssl pkey -in rsa.key -outform der -out rsa.der
    openssl crl2pkcs7 -nocrl -certfile bundle.crt -certfile rsa.crt -out pem.p7b
    openssl pkcs7 -in pem.p7b -outform der -out der.p7b; sed s/PKCS7/CERTIFICATE/ pem.p7b > labeled.p7b
    pfx() { openssl pkcs12 -export -in $2.crt -inkey $2.key -certfile bundle.crt -out $1.pfx -passout "pass:$3" "\${@:4}"; }
    pfx aes rsa secret; pfx ec ec secret; pfx open rsa ''; pfx slow rsa secret -iter 100001; pfx umlaut rsa geheimö
    pfx 3des rsa geheimö -keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1
    new pss rsa:2048 -CA ca.crt -CAkey ca.key -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max; pfx pss pss secret
    new mixed rsa:2048 -CA root.crt -CAkey root.key; pfx mixed mixed secret -certpbe NONE
    openssl pkcs12 -in aes.pfx -passin pass:secret -passout pass:secret -out bags.pem
    openssl rsa -in rsa.key -traditional -aes128 -passout pass:secret -out traditional.key
    openssl req -new -key rsa.key -subj /CN=rsa -out rsa.csr`;
  execFileSync('bash', ['-ec', script], { cwd: directory, stdio: 'pipe' });
  const withCrlf = (name: string) => `\uFEFF${read(name)}`.replaceAll('\n', '\r\n');
  write('notepad.crt', withCrlf('rsa.crt'));
  write('powershell.key', Buffer.from(withCrlf('rsa.key'), 'utf16le'));
  write('cut.crt', String(read('rsa.crt')).replace(/\n.{64}\n.{64}\n/, '\n'));
  write('empty.crt', '');
  // Like Azure Key Vault, this derives the keys from no bytes instead of from an empty string.
  const key = forge.pki.privateKeyFromPem(String(read('rsa.key')));
  for (const [name, password] of [
    ['vault', undefined],
    ['unencrypted', null],
  ]) {
    const file = forge.pkcs12.toPkcs12Asn1(key, String(read('rsa.crt')), password, {
      algorithm: '3des',
    });
    write(`${name}.pfx`, Buffer.from(forge.asn1.toDer(file).getBytes(), 'binary'));
    createSecureContext({ pfx: read(`${name}.pfx`) });
  }
});

afterAll(() => rmSync(directory, { recursive: true }));

it.each([
  ['rsa.crt rsa.key bundle.crt'],
  ['all.pem'],
  ['rsa.der root.crt rsa.cer ca.crt rsa.crt'],
  ['notepad.crt powershell.key bundle.crt'],
  ['pem.p7b rsa.key'],
  ['der.p7b rsa.key'],
  ['labeled.p7b rsa.key'],
  ['open.pfx'],
  ['vault.pfx bundle.crt'],
  ['unencrypted.pfx bundle.crt'],
  ['aes.pfx', 'secret'],
  ['3des.pfx', 'geheimö'],
  ['ec.pfx', 'secret'],
  ['bags.pem', 'secret'],
  ['rsa.crt traditional.key bundle.crt', 'secret'],
])('finds the key and the chain in %s', (names, password?) => {
  const leaf = names === 'ec.pfx' ? 'ec' : 'rsa';

  const { certificate, privateKey } = upload(names, password);

  expect(certificateBlocks(certificate)).toEqual(
    [leaf, 'ca', 'root'].map((it) => String(read(`${it}.crt`))),
  );
  expect(new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKey))).toBe(true);
});

it.each(['pss', 'mixed'])('keeps the bytes of the certificate in %s.pfx', (name) => {
  const [leaf] = certificateBlocks(upload(`${name}.pfx`, 'secret').certificate);

  expect(leaf).toBe(String(read(`${name}.crt`)));
});

it.each([
  ['rsa.crt ec.key', '', 'The private key does not belong to the certificate'],
  ['rsa.crt bundle.crt', '', 'no private key'],
  ['rsa.key', '', 'no certificate'],
  ['rsa.csr rsa.key', '', '"rsa.csr" is a certificate request'],
  ['empty.crt rsa.key', '', '"empty.crt" contains neither'],
  ['cut.crt rsa.key', '', '"cut.crt" has a damaged certificate'],
  ['aes.pfx', '', '"aes.pfx" is encrypted; enter its password'],
  ['aes.pfx', 'wrong', 'encrypted with another password'],
  ['bags.pem', 'wrong', 'encrypted with another password'],
  ['rsa.crt traditional.key', '', 'enter its password'],
  ['umlaut.pfx', 'geheimö', 'a password of only ASCII characters'],
  ['slow.pfx', 'secret', 'takes too long to decrypt'],
])('rejects %s with the password %j', (names, password, message) => {
  expect(() => upload(names, password)).toThrow(message);
});
