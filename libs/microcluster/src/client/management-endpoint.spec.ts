import { X509Certificate } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseFingerprint } from '../protocol/operator-input/fingerprint.js';
import { signedByCa } from './ca.fixture.js';
import type { ManagementTarget } from './management-endpoint.js';
import { readManagementTarget } from './management-files.js';
import { parseManagementUrl } from './management-url.js';
import { MicroclusterClient } from './microcluster-client.js';
import { startRecordingServer, type RecordingServer } from './recording-server.fixture.js';

const DIGITS = '0123456789abcdef'.repeat(4);

let directory: string;
let server: RecordingServer;
let certificates: { ca: string; own: string; other: string };

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'management-client-'));
  const { ca, localhost: keyPair, other } = await signedByCa(directory, ['localhost', 'other']);
  if (!ca || !keyPair || !other) throw new Error('a key pair is missing');
  certificates = { ca: ca.certificate, own: keyPair.certificate, other: other.certificate };
  server = await startRecordingServer({ keyPair });
});
afterAll(async () => {
  await server.close();
  await rm(directory, { recursive: true });
});

const fingerprintOf = (pem: string): string => new X509Certificate(pem).fingerprint256;

function call(host: string, trust: Partial<ManagementTarget>): Promise<void> {
  server.requests.length = 0;
  const url = `https://${host}:${server.port}/cluster/`;
  return new MicroclusterClient({ url, apiToken: 'secret', ...trust }).ready();
}

describe('a client of a management server', () => {
  it.each<[string, string, () => Partial<ManagementTarget>]>([
    ['its CA', 'localhost', () => ({ ca: certificates.ca })],
    ['its own certificate', 'localhost', () => ({ ca: certificates.own })],
    [
      'one of several fingerprints',
      '127.0.0.1',
      () => ({ fingerprint: [DIGITS, fingerprintOf(certificates.own)] }),
    ],
  ])('trusts %s, and sends the token below the path prefix', async (_, host, trust) => {
    await call(host, trust());
    expect(server.requests).toMatchObject([
      {
        url: '/cluster/core/1.0/ready',
        headers: { authorization: 'Bearer secret', host: `${host}:${server.port}` },
      },
    ]);
  });

  it.each<[string, string, () => Partial<ManagementTarget>]>([
    ['--fingerprint', 'localhost', () => ({})],
    ['its CA is not trusted', 'localhost', () => ({ ca: certificates.other })],
    ['not valid for this host', '127.0.0.1', () => ({ ca: certificates.ca })],
    ['another fingerprint', 'localhost', () => ({ fingerprint: fingerprintOf(certificates.ca) })],
    ['another fingerprint', 'localhost', () => ({ fingerprint: [] })],
    ['another fingerprint', 'localhost', () => ({ ca: certificates.ca, fingerprint: DIGITS })],
  ])('sends nothing to an unverified server, and says "%s" (%#)', async (text, host, trust) => {
    // Node's own switch must not disable the verification. It would print a warning.
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => {
      vi.unstubAllEnvs();
      warn.mockRestore();
    });
    await expect(call(host, trust())).rejects.toMatchObject({
      code: 'UNTRUSTED',
      message: expect.stringContaining(text),
    });
    expect(server.requests).toEqual([]);
  });

  it('rejects a fingerprint that it could not check', () => {
    const target = { url: 'http://127.0.0.1:1', apiToken: 'secret', fingerprint: DIGITS };
    expect(() => new MicroclusterClient(target)).toThrow('has no certificate to verify');
  });
});

describe('parseManagementUrl', () => {
  it.each([
    ['10.0.0.1:8444', { hasTls: true, hostName: '10.0.0.1', port: 8444, pathPrefix: '' }],
    [' HTTPS://Example.com/a/b/\r', { hostName: 'example.com', port: 443, pathPrefix: '/a/b' }],
    ['http://[::1]:8444', { hasTls: false, hostName: '::1', host: '[::1]:8444' }],
    ['http://localhost', { hasTls: false, port: 80 }],
  ])('accepts %j', (text, expected) => {
    expect(parseManagementUrl(text)).toMatchObject(expected);
  });

  it.each([
    ['http://10.0.0.1:8444', 'without encryption'],
    ['http://127.0.0.1.example.com', 'without encryption'],
    ['ftp://example.com', 'Invalid URL'],
    ['https:/example.com', 'Invalid URL'],
    ['https//example.com', 'Invalid URL'],
    ['"https://example.com"', 'Invalid URL'],
    ['/var/lib/microd', 'Invalid URL'],
    [':8444', 'Invalid URL'],
    ['https://example.com/#code=secret', /^(?!.*secret).*login link/],
    ['https://user:secret@example.com', /^(?!.*secret).*user name/],
  ])('rejects %j', (text, message) => {
    expect(() => parseManagementUrl(text)).toThrow(message);
  });
});

describe('parseFingerprint', () => {
  const pairs = DIGITS.toUpperCase().match(/../g) ?? [];

  it.each([
    `${DIGITS}\r\n`,
    `sha256:${DIGITS}`,
    `sha256 Fingerprint=${pairs.join(':')}`,
    `SHA-256 ${pairs.join(' ')}`,
    `\u200e${pairs.join('-')}`,
  ])('accepts %j', (text) => {
    expect(parseFingerprint(text)).toBe(DIGITS);
  });

  it.each(['', DIGITS.slice(0, 40), `${DIGITS}00`])('rejects %j', (text) => {
    expect(() => parseFingerprint(text)).toThrow('all 64 hexadecimal digits');
  });
});

describe('readManagementTarget', () => {
  async function read(token: Buffer | string, ca?: Buffer | string): Promise<ManagementTarget> {
    const [apiTokenFile, caFile] = [path.join(directory, 'token'), path.join(directory, 'trusted')];
    await Promise.all([writeFile(apiTokenFile, token), writeFile(caFile, ca ?? certificates.ca)]);
    return readManagementTarget({ url: 'example.com', apiTokenFile, caFile });
  }

  it.each([
    Buffer.from('\ufeffa_b.c\r\n'),
    Buffer.from('\ufeffa_b.c\r\n', 'utf16le'),
    Buffer.from('\ufeffa_b.c', 'utf16le').swap16(),
  ])('reads a token in any encoding (%#)', async (bytes) => {
    expect(await read(bytes)).toMatchObject({ apiToken: 'a_b.c' });
  });

  it('converts a CA from DER', async () => {
    const der = new X509Certificate(certificates.ca).raw;
    expect(await read('a', der)).toMatchObject({ ca: certificates.ca });
  });

  it.each([
    ['\n', undefined, 'is empty'],
    ['secret\nsecond line', undefined, /^(?!.*secret).*other than a token/s],
    ['a'.repeat(20_000), undefined, 'is larger than'],
    ['a', 'not a certificate', 'contains no certificate'],
  ])('rejects other content (%#)', async (token, ca, message) => {
    await expect(read(token, ca)).rejects.toThrow(message);
  });
});
