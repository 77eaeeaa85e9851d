/** The responses of servers that cannot run here. `test/backups/storage-cases.ts` uses a real one. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parseS3Location } from '../../../settings/s3-settings.js';
import { scheduledName } from '../decide-schedule.js';
import { S3Storage } from './s3-storage.js';

type Reply = readonly [status: number, body: string, headers?: Record<string, string>];

const signal = new AbortController().signal;
const credentials = { accessKeyId: 'hidden-id', secretAccessKey: 'hidden-secret' };
const PAGE = '<!doctype html><html><title>hidden</title></html>';

const error = (code: string, message = '', rest = ''): string =>
  `<Error><Code>${code}</Code><Message>hidden ${message}</Message>${rest}</Error>`;
const inRegion = (region: string) => ({ 'x-amz-bucket-region': region });

async function storageWith(
  respond: (request: IncomingMessage) => Reply,
  path = '',
): Promise<S3Storage> {
  const server = createServer((request, response) => {
    const [status, body, headers] = respond(request.resume());
    response.writeHead(status, headers).end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  return new S3Storage(parseS3Location('s3://backups/notes', { endpoint, credentials }, {}));
}

const messageOf = (work: Promise<unknown>): Promise<string> => work.then(() => '', String);

describe('a failed listing', () => {
  it.each<[Reply, string]>([
    [[301, error('PermanentRedirect'), inRegion('eu-west-1')], 'set the region to eu-west-1'],
    [[301, '', inRegion('eu-west-1')], 'set the region to eu-west-1'],
    [[301, '', inRegion('us-east-1')], 'use the endpoint of the region us-east-1'],
    [[307, error('TemporaryRedirect')], "set the bucket's region"],
    [[400, error('AuthorizationHeaderMalformed', '', '<Region>garage</Region>')], 'to garage'],
    [[400, error('AuthorizationHeaderMalformed', "is wrong; expecting 'fr-par'")], 'to fr-par'],
    [[400, error('IllegalLocationConstraintException')], "set the bucket's region"],
    [[400, error('InvalidRegion'), inRegion('hidden text')], "set the bucket's region"],
    [[400, error('InvalidRegion'), inRegion('hidden-id')], "set the bucket's region"],
    [[403, error('AccessDenied'), inRegion('eu-west-1')], 'permission s3:ListBucket'],
    [[403, error('AccessDenied', 'on arn:aws:s3:::immutable-quota')], 'permission s3:ListBucket'],
    [[404, '<html>Manage your quota and object locks</html>'], 'web console'],
    [[404, error('NoSuchKey')], 'remove the bucket from the endpoint'],
    [[200, PAGE], 'not that of a web console'],
    [[404, PAGE], 'not that of a web console'],
    [[400, error('InvalidArgument', 'S3 API Requests must be made to API port.')], 'web console'],
    [[400, 'Client sent an HTTP request to an HTTPS server.'], 'begin the endpoint with https://'],
    [[308, '', { location: 'https://hidden.invalid/' }], 'begin the endpoint with https://'],
  ])('explains %j', async (reply, advice) => {
    const message = await messageOf((await storageWith(() => reply)).list(signal));
    expect(message).toContain(advice);
    expect(message).not.toMatch(/hidden|--latest/);
  });

  it.each<Reply>([
    [403, error('AccessDenied')],
    [404, error('NoSuchBucket')],
    [200, ''],
  ])('names the bucket in the endpoint after the status %d', async (...reply) => {
    const storage = await storageWith(() => reply, '/backups');
    await expect(storage.list(signal)).rejects.toThrow('remove the bucket from the endpoint');
  });
});

it.each<['write' | 'remove' | 'read', Reply, string]>([
  ['write', [403, error('AccessDenied')], 'permission s3:PutObject'],
  ['read', [403, error('AccessDenied')], 'permission s3:GetObject'],
  ['remove', [403, error('AccessDenied')], 'permission s3:DeleteObject'],
  ['read', [200, PAGE], 'web console'],
  ['write', [403, error('QuotaExceeded')], 'raise the quota'],
  ['write', [400, error('XMinioAdminBucketQuotaExceeded')], 'raise the quota'],
  ['write', [403, error('AccessDenied', 'storage cap exceeded')], 'raise the quota'],
  ['write', [413, PAGE], 'accept requests of 8 MiB'],
  ['remove', [403, error('AccessDenied', 'object protected by object lock')], 'object lock'],
  ['remove', [400, error('InvalidRequest', 'Object is WORM protected')], 'object lock'],
  ['remove', [409, error('ObjectLockedByBucketPolicy')], 'object lock'],
])('explains that %s fails with %j', async (operation, reply, advice) => {
  const storage = await storageWith(() => reply);
  const operations = {
    write: () => storage.write('a', Readable.from([Buffer.from('a')]), signal),
    read: () => buffer(storage.read('a', signal)),
    remove: () => storage.remove('a', signal),
  };
  const message = await messageOf(operations[operation]());
  expect(message).toContain(advice);
  expect(message).not.toContain('hidden');
});

it('signs the content type', async () => {
  let authorization: string | undefined;
  const storage = await storageWith(({ headers }) => {
    authorization = headers.authorization;
    return [403, ''];
  });
  await messageOf(storage.write('a', Readable.from([]), signal));
  expect(authorization).toMatch(/SignedHeaders=[^,]*content-type/);
});

it('aborts the other uploads if one cannot be aborted', async () => {
  const key = `notes/${scheduledName(new Date(0), '0123456789abcdef')}`;
  const uploads = ['1', '2'].map(
    (id) => `<Upload><Key>${key}</Key><UploadId>${id}</UploadId></Upload>`,
  );
  const attempts: string[] = [];
  const storage = await storageWith(({ method, url = '' }) => {
    if (method === 'GET') return [200, `<Result>${uploads.join('')}</Result>`];
    return attempts.push(url.slice(-1)) === 1 ? [403, error('AccessDenied')] : [204, ''];
  });
  const message = await messageOf(storage.removeAbandoned(signal));
  expect(attempts).toEqual(['1', '2']);
  expect(message).toContain('s3:AbortMultipartUpload');
});
