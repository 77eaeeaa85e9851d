import { execFile } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  mkdtemp,
  readFile,
  readdir,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import path from 'node:path';
import tls from 'node:tls';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { generateKeyPair } from './generate.js';
import {
  certificateDer,
  dnsNamesOf,
  fingerprintOf,
  isWithinValidity,
  keyPairProblem,
  pemOfCertificate,
} from './inspect.js';
import { loadKeyPair, loadOrGenerateKeyPair, writeKeyPair } from './key-pair-files.js';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'certificates-'));
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

describe('a generated key pair', () => {
  it('is a valid EC certificate according to openssl', async () => {
    const pair = await generateKeyPair({ commonName: 'member-1.example' });
    const file = path.join(directory, 'server.crt');
    await writeFile(file, pair.certificate);
    const run = promisify(execFile);
    const { stdout } = await run('openssl', ['x509', '-in', file, '-noout', '-text']);
    expect(stdout).toContain('Version: 3 (0x2)');
    expect(stdout).toContain('Signature Algorithm: ecdsa-with-SHA384');
    expect(stdout).toMatch(
      new RegExp(`Subject: O = LXD, CN = ${userInfo().username}@member-1.example`),
    );
    expect(stdout).toContain('ASN1 OID: secp384r1');
    expect(stdout).toMatch(/Key Usage: critical\s+Digital Signature, Key Encipherment\n/);
    expect(stdout).toMatch(/Extended Key Usage: \n?\s+TLS Web Server Authentication\n/);
    expect(stdout).toMatch(/Basic Constraints: critical\s+CA:FALSE/);
    expect(stdout).toContain(
      'DNS:member-1.example, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1',
    );
    await expect(
      run('openssl', ['verify', '-partial_chain', '-trusted', file, file]),
    ).resolves.toMatchObject({ stdout: `${file}: OK\n` });
    await expect(
      run('openssl', ['asn1parse', '-strparse', '4', '-in', file]),
    ).resolves.toBeDefined();
  });

  it('has the requested subject and alternative names', async () => {
    const { certificate } = await generateKeyPair({
      commonName: 'status',
      subject: { organization: 'status_page', commonName: 'machine-1' },
      alternatives: ['machine-1', '10.0.0.5', 'fd00::1:2', '::ffff:10.0.0.5'],
    });
    const x509 = new X509Certificate(certificate);
    expect(x509.subject).toBe('O=status_page\nCN=machine-1');
    expect(x509.checkHost('machine-1')).toBe('machine-1');
    for (const ip of ['127.0.0.1', '10.0.0.5', 'fd00::1:2', '::ffff:10.0.0.5']) {
      expect(x509.checkIP(ip)).toBe(ip);
    }
  });

  it('has a matching SEC1 key and a valid signature', async () => {
    const pair = await generateKeyPair({ commonName: 'c1' });
    const certificate = new X509Certificate(pair.certificate);
    expect(pair.privateKey).toMatch(/^-----BEGIN EC PRIVATE KEY-----\n/);
    expect(certificate.checkPrivateKey(createPrivateKey(pair.privateKey))).toBe(true);
    expect(certificate.verify(certificate.publicKey)).toBe(true);
    expect(keyPairProblem(pair)).toBeUndefined();
    expect(certificate.toString()).toBe(pair.certificate);
  });

  it('is valid from 1970 to the end of 9999, whatever the clock says', async () => {
    const { certificate } = await generateKeyPair({ now: new Date('2000-01-01') });
    const { validFrom, validTo } = new X509Certificate(certificate);
    expect([validFrom, validTo]).toEqual(['Jan  1 00:00:00 1970 GMT', 'Dec 31 23:59:59 9999 GMT']);
  });

  it('can be valid for a number of days, even beyond 2050, and is then backdated', async () => {
    const now = new Date('2045-06-01T12:00:00Z');
    const { certificate } = await generateKeyPair({ commonName: 'c1', validDays: 3650, now });
    const parsed = new X509Certificate(certificate);
    expect(new Date(parsed.validFrom)).toEqual(new Date('2045-03-03T12:00:00Z'));
    expect(new Date(parsed.validTo)).toEqual(new Date('2055-05-30T11:59:00Z'));
    expect(isWithinValidity(certificate, now)).toBe(true);
    expect(isWithinValidity(certificate, new Date('2045-03-03T11:59:59Z'))).toBe(false);
    expect(isWithinValidity(certificate, new Date('2055-05-30T11:59:01Z'))).toBe(false);
  });

  it('has a unique, positive serial number', async () => {
    const pairs = await Promise.all(Array.from({ length: 64 }, () => generateKeyPair()));
    const serials = pairs.map((pair) => new X509Certificate(pair.certificate).serialNumber);
    expect(new Set(serials).size).toBe(64);
    expect(serials.every((serial) => /^[0-9A-F]{1,32}$/.test(serial))).toBe(true);
  });

  it('works on both sides of a TLS 1.3 handshake with a pinned certificate', async () => {
    const [serving, identity] = await Promise.all([
      generateKeyPair({ commonName: 'cluster-name' }),
      generateKeyPair({ commonName: 'c2' }),
    ]);
    const server = tls.createServer({
      cert: serving.certificate,
      key: serving.privateKey,
      requestCert: true,
      rejectUnauthorized: false,
      minVersion: 'TLSv1.3',
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    const accepted = once(server, 'secureConnection');
    const socket = tls.connect({
      host: '127.0.0.1',
      port,
      ca: serving.certificate,
      servername: 'cluster-name',
      cert: identity.certificate,
      key: identity.privateKey,
      minVersion: 'TLSv1.3',
    });
    try {
      await once(socket, 'secureConnect');
      expect(socket.authorized).toBe(true);
      expect(socket.getPeerX509Certificate()?.raw).toEqual(certificateDer(serving.certificate));
      const [peer]: tls.TLSSocket[] = await accepted;
      expect(peer?.getPeerX509Certificate()?.raw).toEqual(certificateDer(identity.certificate));
      peer?.destroy();
    } finally {
      socket.destroy();
      server.close();
    }
  });
});

describe('reading certificates', () => {
  it('returns the names, the fingerprint and the PEM', async () => {
    const { certificate } = await generateKeyPair({ commonName: 'c1' });
    const der = certificateDer(certificate);
    const fingerprint = new X509Certificate(certificate).fingerprint256;
    expect(dnsNamesOf(certificate)).toEqual(['c1']);
    expect(fingerprintOf(certificate)).toBe(fingerprint.replaceAll(':', '').toLowerCase());
    expect(fingerprintOf(der)).toBe(fingerprintOf(certificate));
    expect(pemOfCertificate(der)).toBe(certificate);
  });

  it('does not split a DNS name that contains a separator', async () => {
    const { certificate } = await generateKeyPair({ commonName: 'a, DNS:victim' });
    expect(dnsNamesOf(certificate)).toEqual(['a, DNS:victim']);
  });

  it('rejects input that is not a certificate with a client error', () => {
    expect(() => fingerprintOf('nonsense')).toThrow('Failed to decode certificate');
  });

  it('distinguishes a mismatched key from a malformed one, and never quotes the key', async () => {
    const [a, b] = await Promise.all([generateKeyPair(), generateKeyPair()]);
    expect(keyPairProblem({ ...a, privateKey: b.privateKey })).toMatch(/does not belong/);
    expect(keyPairProblem({ ...a, privateKey: 'secret' })).toMatch(/^the private key is not/);
    expect(keyPairProblem({ ...a, certificate: 'x' })).toMatch(/^the certificate is not/);
    expect(keyPairProblem({ ...a, certificate: b.certificate + a.certificate })).toBe(
      'the certificate that matches the private key is number 2 in its file; put it first, followed by its CA certificates',
    );
  });
});

describe('key pair files', () => {
  it('are generated once, with a private key file', async () => {
    const first = await loadOrGenerateKeyPair(directory, 'server', { commonName: 'c1' });
    expect(await loadOrGenerateKeyPair(directory, 'server', { commonName: 'other' })).toEqual(
      first,
    );
    expect((await stat(path.join(directory, 'server.key'))).mode & 0o777).toBe(0o600);
    expect((await stat(path.join(directory, 'server.crt'))).mode & 0o777).toBe(0o644);
    expect((await readdir(directory)).toSorted()).toEqual(['server.crt', 'server.key']);
  });

  it.each([
    [['web.key'], 'the file web.crt is missing next to web.key'],
    [['web.crt'], 'the file web.key is missing next to web.crt'],
    [['web.cer', 'web.key'], 'rename web.cer accordingly'],
    [['web.crt', 'web.pem'], 'rename web.pem accordingly'],
    [['WEB.CRT', 'WEB.KEY'], 'rename WEB.CRT, WEB.KEY accordingly'],
    [['web.pem', 'web-key.pem'], 'the files web.crt, web.key are missing'],
    [['web (1).crt', 'web.key.txt'], 'rename web (1).crt, web.key.txt accordingly'],
  ])("are not generated over an operator's files: %j", async (files, reason) => {
    for (const file of files) await writeFile(path.join(directory, file), file);
    await expect(loadOrGenerateKeyPair(directory, 'web')).rejects.toMatchObject({
      code: 'INVALID_KEY_PAIR',
      message: expect.stringContaining(reason),
    });
    expect((await readdir(directory)).toSorted()).toEqual(files.toSorted());
    for (const file of files) {
      expect(await readFile(path.join(directory, file), 'utf8')).toBe(file);
    }
  });

  it('are not generated over dangling links', async () => {
    for (const file of ['web.crt', 'web.key']) {
      await symlink('/nowhere/mounted', path.join(directory, file));
    }
    await expect(loadOrGenerateKeyPair(directory, 'web')).rejects.toThrow(
      `web.crt, web.key in ${directory} are dangling links`,
    );
    expect(await readlink(path.join(directory, 'web.key'))).toBe('/nowhere/mounted');
  });

  it('are generated alongside the files of other servers', async () => {
    const others = ['web2.key', 'web.example.crt', 'web.ca', 'site.pem'];
    for (const file of others) await writeFile(path.join(directory, file), '');
    expect(keyPairProblem(await loadOrGenerateKeyPair(directory, 'web'))).toBeUndefined();
  });

  it('keep the old pair if the new key does not match its certificate', async () => {
    const first = await loadOrGenerateKeyPair(directory, 'cluster', { commonName: 'c1' });
    const other = await generateKeyPair();
    await expect(
      writeKeyPair(directory, 'cluster', { ...other, privateKey: first.privateKey }),
    ).rejects.toMatchObject({ code: 'INVALID_KEY_PAIR', status: 400 });
    expect(await loadKeyPair(directory, 'cluster')).toEqual(first);
  });

  it('are deleted after a crash that removed only the certificate', async () => {
    await loadOrGenerateKeyPair(directory, 'web', { commonName: 'c1' });
    await writeFile(path.join(directory, '.web.pair'), 'null');
    await rm(path.join(directory, 'web.crt'));
    expect(await loadKeyPair(directory, 'web')).toBeUndefined();
    expect(await readdir(directory)).toEqual([]);
  });

  it('are completed after a crash that replaced only the key', async () => {
    await loadOrGenerateKeyPair(directory, 'cluster', { commonName: 'c1' });
    const next = { ...(await generateKeyPair()), ca: 'chain' };
    await writeFile(path.join(directory, '.cluster.pair'), JSON.stringify(next));
    await writeFile(path.join(directory, 'cluster.key'), next.privateKey);
    expect(await loadKeyPair(directory, 'cluster')).toEqual(next);
    expect((await readdir(directory)).toSorted()).toEqual([
      'cluster.ca',
      'cluster.crt',
      'cluster.key',
    ]);
  });

  it('are named in the error if they do not match', async () => {
    await loadOrGenerateKeyPair(directory, 'server', { commonName: 'c1' });
    await writeFile(path.join(directory, 'server.key'), (await generateKeyPair()).privateKey);
    await expect(loadKeyPair(directory, 'server')).rejects.toThrow(
      `the private key does not belong to the certificate (files server.crt and server.key in ${directory})`,
    );
    expect(await readFile(path.join(directory, 'server.crt'), 'utf8')).toContain('CERTIFICATE');
  });
});
