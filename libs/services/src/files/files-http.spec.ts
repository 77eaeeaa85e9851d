import { createHash } from 'node:crypto';
import { request as httpRequest } from 'node:http';
import multipart from '@fastify/multipart';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Delete, Get, Param, Post, Put, Req, Res } from '@nestjs/common';
import { RouteConfig } from '@nestjs/platform-fastify';
import { expect, it, vi } from 'vitest';
import { startMember } from '../services.fixture.js';
import { ClusterFilesModule, FileStore, serveFile } from './index.js';

const CONTENT = '0123456789';
const etag = `"${createHash('sha256').update(CONTENT).digest('hex')}"`;
const PAST = 'Sun, 06 Nov 1994 08:49:37 GMT';
const FUTURE = 'Fri, 01 Jan 2100 00:00:00 GMT';
const PARSED_TYPES = ['text/plain', 'application/json', 'application/x-www-form-urlencoded'];

const afterDownload = vi.fn<() => void>();

@Controller('files')
class FilesController {
  constructor(private readonly files: FileStore) {}

  @Put(':key')
  @RouteConfig({ upload: true })
  upload(@Param('key') key: string, @Req() { raw }) {
    return this.files.put(key, raw, {
      contentType: raw.headers['content-type'],
      conditions: raw.headers,
    });
  }

  @Post(':key')
  async uploadAfterParser(@Param('key') key: string, @Req() request) {
    return this.files.put(key, request.isMultipart() ? (await request.file()).file : request.raw);
  }

  @Delete(':key')
  delete(@Param('key') key: string, @Req() request) {
    return this.files.delete(key, { conditions: request.headers });
  }

  @Get(':key')
  download(@Param('key') key: string, @Res() reply) {
    return serveFile(this.files, key, reply, { downloadAs: 'é "x"\n.html' });
  }

  @Get(':key/disconnected')
  async downloadWithoutClient(@Param('key') key: string, @Res() reply) {
    reply.raw.destroy();
    await serveFile(this.files, key, reply);
    afterDownload();
  }
}

/** As in the guide, with a multipart parser. */
function configure(app) {
  const fastify = app.getHttpAdapter().getInstance();
  fastify.register(multipart, { limits: { fileSize: 100 } });
  fastify.addContentTypeParser('application/x-upload', (_request, _body, done) => done(null));
  fastify.addHook('onRequest', async (request) => {
    if ('upload' in request.routeOptions.config)
      request.headers = { 'content-type': 'application/x-upload' };
  });
}

/** Starts a member that has the file `a`. */
async function serve() {
  const address = await freeAddress();
  const member = await startMember(
    {
      imports: [ClusterFilesModule.forRoot({ maxFileBytes: 1_000 })],
      controllers: [FilesController],
    },
    { configure, daemon: { servers: { web: { serverConfig: { address } } } } },
    { servers: { web: { public: true, tls: false } } },
  );
  const files = member.get(FileStore);
  const url = `http://${address}/files`;
  return {
    files,
    url,
    original: await files.put('a', CONTENT, { contentType: 'text/html' }),
    request: (key, init = {}) => fetch(`${url}/${key}`, { duplex: 'half', ...init }),
  };
}

function formWith(content) {
  const form = new FormData();
  form.set('file', new Blob([content]));
  return form;
}

it('serves a file with an ETag and ranges', async () => {
  const { request } = await serve();
  const cases = [
    [{}, 200, '0123456789', null],
    [{ 'if-none-match': `"x", W/${etag}` }, 304, '', null],
    [{ range: 'bytes=2-4' }, 206, '234', 'bytes 2-4/10'],
    [{ range: 'bytes=8-99', 'if-range': etag }, 206, '89', 'bytes 8-9/10'],
    [{ range: 'bytes=-3' }, 206, '789', 'bytes 7-9/10'],
    [{ range: 'bytes=-99' }, 206, '0123456789', 'bytes 0-9/10'],
    [{ range: 'bytes=10-' }, 416, '', 'bytes */10'],
    [{ range: 'bytes=5-2' }, 416, '', 'bytes */10'],
    [{ range: 'bytes=2-4', 'if-range': '"old"' }, 200, '0123456789', null],
    [{ range: 'bytes=0-1,4-5' }, 200, '0123456789', null],
    [{ range: 'lines=1-2' }, 200, '0123456789', null],
  ];
  for (const [headers, ...expected] of cases) {
    const response = await request('a', { headers });
    expect(
      [response.status, await response.text(), response.headers.get('content-range')],
      JSON.stringify(headers),
    ).toEqual(expected);
  }
  expect(Object.fromEntries((await request('a', { method: 'HEAD' })).headers)).toMatchObject({
    etag,
    'content-length': '10',
    'content-type': 'text/html',
    'content-security-policy': 'sandbox',
    'content-disposition': `attachment; filename="e _x__.html"; filename*=UTF-8''%C3%A9%20%22x%22%0A.html`,
  });
  expect((await request('missing')).status).toBe(404);
});

it('responds with 413 to an upload that is too large', async () => {
  const { request } = await serve();
  const response = await request('b', { method: 'PUT', body: Buffer.alloc(500_000) });
  expect([response.status, (await response.json()).code]).toEqual([413, 'TOO_LARGE']);
});

it('stores a body of any type byte for byte', async () => {
  const { request } = await serve();
  for (const type of [...PARSED_TYPES, 'image/png', '', undefined]) {
    for (const bytes of [Buffer.from('\xEF\xBB\xBF{ a+%\r\n\xFF', 'latin1'), Buffer.alloc(0)]) {
      for (const body of [bytes, new Blob([bytes]).stream()]) {
        const headers = type === undefined ? {} : { 'content-type': type };
        expect((await request('a', { method: 'PUT', body, headers })).status).toBe(200);
        const response = await request('a');
        expect(response.headers.get('content-type')).toBe(type || 'application/octet-stream');
        expect(Buffer.from(await response.arrayBuffer())).toEqual(bytes);
      }
    }
  }
  for (const [body, size] of [
    [formWith('part'), 4],
    [formWith(''), 0],
    ['', 0],
  ])
    expect(await (await request('a', { method: 'POST', body })).json()).toMatchObject({ size });
});

it('rejects a request whose body is not the whole file', async () => {
  const { request, files, original } = await serve();
  const cases = [
    ...PARSED_TYPES.flatMap((type) =>
      ['{}', new Blob(['{}']).stream()].map((body) => [
        'POST',
        { 'content-type': type },
        body,
        415,
        'parser',
      ]),
    ),
    ['PUT', { 'content-encoding': 'gzip' }, 'x', 415, 'gzip'],
    ['PUT', { 'content-range': 'bytes 9-9/10' }, 'x', 400, 'Content-Range'],
    ['PUT', {}, formWith('x'), 415, 'form'],
    ['POST', {}, formWith('x'.repeat(101)), 413, 'cut off'],
  ];
  for (const [method, headers, body, status, message] of cases) {
    const response = await request('a', { method, headers, body });
    expect([response.status, await response.text()]).toEqual([
      status,
      expect.stringContaining(message),
    ]);
  }
  expect(await files.stat('a')).toEqual(original);
});

it('treats an incomplete upload as an error of the client', async () => {
  const { url, files, original } = await serve();
  const put = vi.spyOn(files, 'put');
  const form = { 'content-type': 'multipart/form-data; boundary=b' };
  const cases = [
    ['PUT', { 'content-length': 500 }, 'destroy'],
    ['PUT', {}, 'destroy'],
    ['POST', form, 'destroy'],
    ['POST', form, 'end'],
  ];
  for (const [method, headers, finish] of cases) {
    put.mockClear();
    const client = httpRequest(`${url}/a`, { method, headers }).on('error', () => undefined);
    client.write('--b\r\nContent-Disposition: form-data; name="f"; filename="f"\r\n\r\nthe start');
    await expect.poll(() => put.mock.calls.length).toBe(1);
    client[finish]();
    await expect(put.mock.results[0].value, `${method} ${finish}`).rejects.toMatchObject({
      status: 400,
    });
  }
  expect(await files.stat('a')).toEqual(original);
});

it('evaluates conditional headers in the order of RFC 9110', async () => {
  const { request, files, original } = await serve();
  const modified = original.updatedAt.toUTCString();
  // The status of a read, and of a write.
  const cases = [
    [{ 'if-match': `"x,y", ${etag}` }, 200, 200],
    [{ 'if-match': '*' }, 200, 200],
    [{ 'if-match': '"x,*,y"' }, 412, 412],
    [{ 'if-match': `W/${etag}` }, 412, 412],
    [{ 'if-match': '"old"', range: 'bytes=6-' }, 412, 412],
    [{ 'if-match': '"old"', 'if-none-match': etag }, 412, 412],
    [{ 'if-match': etag, 'if-unmodified-since': PAST }, 200, 200],
    [{ 'if-match': etag, 'if-none-match': `W/${etag}` }, 304, 412],
    [{ 'if-none-match': '*', range: 'bytes=99-' }, 304, 412],
    [{ 'if-none-match': '"old"', 'if-modified-since': FUTURE }, 200, 200],
    [{ 'if-modified-since': modified }, 304, 200],
    [{ 'if-modified-since': PAST }, 200, 200],
    [{ 'if-modified-since': '2100' }, 200, 200],
    [{ 'if-unmodified-since': FUTURE }, 200, 200],
    [{ 'if-unmodified-since': PAST, 'if-none-match': etag }, 412, 412],
    [{ 'if-unmodified-since': 'Sunday, 06-Nov-94 08:49:37 GMT' }, 412, 412],
    [{ 'if-unmodified-since': 'Sun Nov  6 08:49:37 1994' }, 412, 412],
    [{ 'if-unmodified-since': '0' }, 200, 200],
    [{ 'if-range': `W/${etag}`, range: 'bytes=6-' }, 200, 200],
    [{ 'if-range': modified, range: 'bytes=6-' }, 200, 200],
  ];
  const statusOf = async (method, headers, key = 'a') =>
    (await request(key, { method, headers })).status;
  expect(await statusOf('GET', { 'if-unmodified-since': modified, range: 'bytes=6-' })).toBe(206);
  expect(await statusOf('HEAD', { range: 'bytes=6-' })).toBe(200);
  for (const method of ['GET', 'HEAD']) {
    for (const [headers, status] of cases)
      expect(await statusOf(method, headers), JSON.stringify(headers)).toBe(status);
  }
  for (const method of ['PUT', 'DELETE']) {
    for (const [headers, , status] of cases) {
      await files.put('a', CONTENT);
      expect(await statusOf(method, headers), JSON.stringify(headers)).toBe(status);
      expect((await files.stat('a'))?.size === CONTENT.length).toBe(status === 412);
    }
  }
  expect(await statusOf('GET', { 'if-match': '*' }, 'missing')).toBe(404);
  expect(await statusOf('PUT', { 'if-match': '*' }, 'missing')).toBe(412);
  expect(await statusOf('PUT', { 'if-none-match': '*' }, 'missing')).toBe(200);
});

it('evaluates the conditions again if the file is replaced during a request', async () => {
  const { request, files } = await serve();
  vi.spyOn(files, 'get').mockImplementationOnce(async (key) => {
    await files.put(key, 'new');
    return files.get(key);
  });
  expect((await request('a', { headers: { 'if-match': etag } })).status).toBe(412);
});

it('resolves serveFile() if the connection closes before the file is sent', async () => {
  const { request } = await serve();

  await expect(request('a/disconnected')).rejects.toThrow('fetch failed');

  await expect.poll(() => afterDownload.mock.calls).toHaveLength(1);
});
