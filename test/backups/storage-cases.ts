/** Tests the S3 storage against SeaweedFS, through a proxy that injects faults. `s3.e2e-spec.ts` runs these cases. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  request as forward,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { scheduledName } from '../../libs/microcluster/src/operations/backup/decide-schedule.js';
import { PART_BYTES } from '../../libs/microcluster/src/operations/backup/storage/s3-client.js';
import { S3Storage } from '../../libs/microcluster/src/operations/backup/storage/s3-storage.js';
import type { S3Connection } from '../../libs/microcluster/src/settings/s3-options.js';
import { parseS3Location } from '../../libs/microcluster/src/settings/s3-settings.js';
import type { SeaweedFs } from '../support/seaweedfs.js';

const signal = new AbortController().signal;
const MARK = '0123456789abcdef';
const SMALL = randomBytes(5_000);

/** Handles a request itself, or returns a function that changes the server's response. */
type Fault = (request: IncomingMessage, response: ServerResponse) => 'handled' | Tamper | undefined;
type Tamper = (body: Buffer) => Buffer | 'disconnect';

async function* chunksOf(bytes: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += 1_000_003) yield bytes.subarray(at, at + 1_000_003);
}

function respond(response: ServerResponse, status: number, code: string, message = ''): 'handled' {
  response
    .writeHead(status)
    .end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
  return 'handled';
}

/** @param running returns the server once the suite has begun */
export function storageCases(running: () => SeaweedFs): void {
  let server: SeaweedFs;
  let fault: Fault;
  const proxy = createServer((request, response) => {
    const tamper = fault(request, response);
    if (tamper === 'handled') return void request.resume();
    const { method, headers } = request;
    const upstream = forward(
      `${server.endpoint}${request.url}`,
      { method, headers },
      async (reply) => {
        const original = await buffer(reply);
        const body = tamper?.(original) ?? original;
        if (body === 'disconnect') response.destroy();
        else response.writeHead(reply.statusCode ?? 0, reply.headers).end(body);
      },
    );
    request.pipe(upstream.on('error', () => response.destroy()));
  });

  function storageAt(prefix: string, options: S3Connection = {}): S3Storage {
    const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const connection = { endpoint, credentials: server.credentials, ...options };
    return new S3Storage(parseS3Location(`s3://${server.bucket}/${prefix}`, connection, {}));
  }

  async function expectNothingIn(prefix: string): Promise<void> {
    expect(await server.keys(prefix)).toEqual([]);
    expect(await server.keys(prefix, 'uploads')).toEqual([]);
  }

  beforeAll(async () => {
    server = running();
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
  });
  beforeEach(() => {
    fault = () => undefined;
  });
  afterAll(() => {
    proxy.close().closeAllConnections();
  });

  it('uploads and downloads in parts, and repeats each request whose response is lost', async () => {
    const seen = new Set<string>();
    fault = ({ method, url = '', headers }) => {
      const request = `${method} ${url} ${headers.range}`;
      if (seen.has(request) || url.includes('uploads=')) return undefined;
      seen.add(request);
      return () => 'disconnect';
    };
    const storage = storageAt('parts');
    const bytes = randomBytes(PART_BYTES + 1);
    await storage.write('a', chunksOf(bytes), signal);
    expect((await server.request('GET', 'parts/a')).equals(bytes)).toBe(true);
    const methods = [...seen].map((request) => request.split(' ')[0]);
    expect(methods).toEqual(['PUT', 'PUT', 'POST', 'GET', 'GET']);
  });

  it('keeps special characters in a prefix, and lists only that prefix', async () => {
    const prefix = "bü & <co>/100% +(it's)?#";
    await storageAt(prefix).write('a', chunksOf(SMALL), signal);
    await storageAt(`${prefix}2`).write('b', chunksOf(SMALL), signal);
    expect(await storageAt(prefix).list(signal)).toEqual([{ name: 'a', size: SMALL.length }]);
    await storageAt(prefix).remove('a', signal);
    await storageAt(prefix).remove('a', signal);
    expect(await storageAt(prefix).list(signal)).toEqual([]);
  });

  it('lists more objects than fit on a page', async () => {
    const names = Array.from({ length: 1_001 }, (_, at) => String(at).padStart(4, '0'));
    for (let at = 0; at < names.length; at += 50) {
      await Promise.all(
        names.slice(at, at + 50).map((name) => server.request('PUT', `many/${name}`)),
      );
    }
    expect((await storageAt('many').list(signal)).map(({ name }) => name)).toEqual(names);
  });

  it('retries an upload that fails after the status 200', async () => {
    let failures = 0;
    fault = ({ method, url }, response) =>
      method === 'POST' && url?.includes('uploadId') && failures++ === 0
        ? respond(response, 200, 'InternalError')
        : undefined;
    await storageAt('late').write('a', chunksOf(SMALL), signal);
    expect(await server.request('GET', 'late/a')).toEqual(SMALL);
  });

  it('aborts an upload that the server rejects, and does not repeat its message', async () => {
    const { accessKeyId } = server.credentials;
    fault = ({ method }, response) =>
      method === 'PUT' ? respond(response, 403, 'AccessDenied', accessKeyId) : undefined;
    await expect(storageAt('denied').write('a', chunksOf(SMALL), signal)).rejects.toThrow(
      /^Cannot upload s3:\/\/backups\/denied\/a at http:\S+: the server responded with 403 AccessDenied; give the access key the permission s3:PutObject$/,
    );
    await expectNothingIn('denied');
  });

  it('aborts an upload at a shutdown', async () => {
    const closing = new AbortController();
    fault = ({ method }) => {
      if (method !== 'PUT') return undefined;
      closing.abort(new Error('shutting down'));
      return 'handled';
    };
    const write = storageAt('stopped').write('a', chunksOf(SMALL), closing.signal);
    await expect(write).rejects.toThrow('shutting down');
    await expectNothingIn('stopped');
  });

  it('deletes an object that reads back differently', async () => {
    fault = ({ method }) => (method === 'GET' ? (body) => body.fill(0, 9, 99) : undefined);
    await expect(storageAt('flipped').write('a', chunksOf(SMALL), signal)).rejects.toThrow(
      'differs',
    );
    await expectNothingIn('flipped');
  });

  it('retries a request whose response stalls', async () => {
    let requests = 0;
    fault = (_, response) => {
      if (requests++ > 0) return undefined;
      response.writeHead(200).write('<ListBucketResult>');
      return 'handled';
    };
    expect(await storageAt('stalled', { requestTimeoutMs: 1_000 }).list(signal)).toEqual([]);
  });

  it('follows no redirect', async () => {
    let requests = 0;
    fault = (request, response) => {
      requests += 1;
      response.writeHead(307, { location: request.url }).end();
      return 'handled';
    };
    await expect(storageAt('moved').list(signal)).rejects.toThrow('307; check the endpoint');
    expect(requests).toBe(1);
  });

  it('aborts only the old uploads of scheduled backups', async () => {
    const [old, recent] = [new Date(0), new Date()].map((time) => scheduledName(time, MARK));
    for (const name of [old, recent, 'other'])
      await server.request('POST', `left/${name}?uploads=`);
    await storageAt('left').removeAbandoned(signal);
    expect((await server.keys('left/', 'uploads')).toSorted()).toEqual([
      `left/${recent}`,
      'left/other',
    ]);
  });

  it('tests a destination, and leaves nothing in it', async () => {
    await expect(storageAt('tested').test(signal)).resolves.toBeUndefined();
    await expectNothingIn('tested');
  });

  it.each([
    ['GET /backups?', 's3:ListBucket'],
    ['PUT', 's3:PutObject'],
    ['GET /backups/', 's3:GetObject'],
    ['DELETE', 's3:DeleteObject'],
  ])('fails the test if the server rejects %s', async (rejected, permission) => {
    fault = ({ method, url }, response) =>
      `${method} ${url}`.startsWith(rejected) ? respond(response, 403, 'AccessDenied') : undefined;
    await expect(storageAt(permission.slice(3)).test(signal)).rejects.toThrow(permission);
  });

  it('fails the test if the listing omits the object', async () => {
    fault = ({ url }, response) => {
      if (!url?.includes('list-type')) return undefined;
      response.end('<ListBucketResult></ListBucketResult>');
      return 'handled';
    };
    await expect(storageAt('unlisted').test(signal)).rejects.toThrow('does not list');
    await expectNothingIn('unlisted');
  });

  it.each([
    ['with the bucket', (endpoint: string) => `${endpoint}/backups`, 'remove the bucket'],
    ['with TLS', (endpoint: string) => endpoint.replace('http', 'https'), 'with http://'],
  ])('explains an endpoint %s', async (_, change, advice) => {
    const storage = storageAt('x', { endpoint: change(server.endpoint) });
    await expect(storage.test(signal)).rejects.toThrow(advice);
  });

  it('explains a wrong secret and a missing object', async () => {
    const credentials = { ...server.credentials, secretAccessKey: 'wrong' };
    await expect(storageAt('x', { credentials }).list(signal)).rejects.toThrow(
      '403 SignatureDoesNotMatch; check the access key and its secret',
    );
    await expect(buffer(storageAt('x').read('a', signal))).rejects.toThrow('404 NoSuchKey');
  });
}
