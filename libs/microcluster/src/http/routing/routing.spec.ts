/** The Core API's router on real sockets: raw paths, methods, bodies (protocol.md, "Paths"). */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { CoreRoute, type CoreRequest, EMPTY_REPLY } from '../core-router/core-route.js';
import {
  dialPlain,
  dialSecure,
  exchange,
  parseResponse,
  requestText,
} from '../listeners/raw-client.fixture.js';
import { TestDaemon } from './daemon.fixture.js';

const afterwards: string[] = [];

class Endpoints {
  @CoreRoute('GET', '/core/1.0', { allowedBeforeInit: true, allowUntrusted: true })
  server() {
    return {};
  }

  @CoreRoute('GET', '/core/1.0/cluster')
  list() {
    return null;
  }

  @CoreRoute('DELETE', '/core/1.0/cluster/{name}')
  remove(request: CoreRequest) {
    return { name: request.params['name'], force: request.query.get('force') };
  }

  @CoreRoute('GET', '/core/1.0/cluster/self')
  self() {
    return 'literal';
  }

  @CoreRoute('POST', '/core/internal/cluster', { maxBodyBytes: 64 })
  add(request: CoreRequest) {
    return request.body;
  }

  @CoreRoute('PATCH', '/core/internal/database', { trustBeforeHandler: true })
  upgraded() {
    return EMPTY_REPLY;
  }

  @CoreRoute('POST', '/core/control')
  fail() {
    throw new MicroclusterError('CONFLICT', { reason: 'a <b>' });
  }

  @CoreRoute('PUT', '/core/control')
  defect() {
    throw new TypeError('x is not a function');
  }

  @CoreRoute('POST', '/core/control/shutdown')
  stop(request: CoreRequest) {
    request.afterReply(() => {
      afterwards.push('after');
    });
    afterwards.push('before');
    return undefined;
  }
}

let daemon: TestDaemon;
let port: number;

beforeAll(async () => {
  daemon = await TestDaemon.create(
    {},
    { prepare: (adapter) => adapter.serveCore(new Endpoints()) },
  );
  await daemon.openUnix();
  port = await daemon.openTls('core');
  daemon.trusted.set(fingerprintOf(daemon.memberPair.certificate), { name: 'c2', address: '' });
});

beforeEach(() => {
  daemon.shuttingDown = false;
  daemon.database = { open: true, text: 'Database is online' };
});

afterAll(async () => {
  await daemon.close();
});

const send = async (bytes: string | Buffer) =>
  parseResponse(await exchange(await dialPlain({ path: daemon.socketPath }), bytes));
const error = (status: number, text: string) =>
  `{"type":"error","status":"","status_code":0,"operation":"","error_code":${status},"error":${JSON.stringify(text)},"metadata":null}\n\n`;
const success = (metadata: string) =>
  `{"type":"sync","status":"Success","status_code":200,"operation":"","error_code":0,"error":"","metadata":${metadata}}\n`;

describe('paths', () => {
  it.each<[string, string, number, string]>([
    ['GET', '/', 200, success('["/1.0"]')],
    ['POST', '/', 200, success('["/1.0"]')],
    ['GET', '/?x=1', 200, success('["/1.0"]')],
    ['GET', '/core/1.0', 200, success('{}')],
    ['GET', 'http://anything/core/1.0', 200, success('{}')],
    ['GET', '/core/1.0/', 404, error(404, 'not found')],
    ['GET', '//core/1.0', 404, error(404, 'not found')],
    ['GET', '/core//1.0', 404, error(404, 'not found')],
    ['GET', '/core/./1.0', 404, error(404, 'not found')],
    ['GET', '/core/1%2E0', 404, error(404, 'not found')],
    ['GET', '/CORE/1.0', 404, error(404, 'not found')],
    ['GET', '/core', 404, error(404, 'not found')],
    ['GET', '/corelike', 404, error(404, 'not found')],
    ['GET', '/core/1.0/cluster/self', 200, success('"literal"')],
    ['DELETE', '/core/1.0/cluster/c%31%2Fx?force=1', 200, success('{"name":"c1/x","force":"1"}')],
    ['DELETE', '/core/1.0/cluster/', 404, error(404, 'not found')],
    ['DELETE', '/core/1.0/cluster/a/b', 404, error(404, 'not found')],
    [
      'DELETE',
      '/core/1.0/cluster/%zz',
      400,
      error(400, 'The path of the request is not a valid percent-encoded path'),
    ],
    [
      'GET',
      '/elsewhere/%zz',
      400,
      error(400, 'The path of the request is not a valid percent-encoded path'),
    ],
    ['GET', `/${'x'.repeat(300)}`, 404, error(404, 'not found')],
  ])('%s %s', async (method, path, status, body) => {
    const response = await send(requestText(method, path));
    expect({ status: response.status, body: response.body }).toEqual({ status, body });
    expect(response.headers['content-type']).toBe('application/json');
    expect(response.headers['content-length']).toBe(String(Buffer.byteLength(body)));
    expect(response.headers['x-content-type-options']).toBe(status < 400 ? undefined : 'nosniff');
    const codes = new Map([
      [404, 'NOT_FOUND'],
      [400, 'MALFORMED_URL'],
    ]);
    expect(response.headers['x-microcluster-error']).toBe(codes.get(status));
  });
});

describe('methods', () => {
  it.each<[string, string, number, string]>([
    ['OPTIONS', '/core/1.0', 404, error(404, "Method 'OPTIONS' not found")],
    ['PROPFIND', '/core/1.0', 404, error(404, "Method 'PROPFIND' not found")],
    ['POST', '/core/1.0', 501, error(501, 'not implemented')],
    ['GET', '/core/internal/cluster', 501, error(501, 'not implemented')],
  ])('%s %s', async (method, path, status, body) => {
    const response = await send(requestText(method, path));
    expect({ status: response.status, body: response.body }).toEqual({ status, body });
  });

  it('responds to HEAD with 404 and no body', async () => {
    const response = await send(requestText('HEAD', '/core/1.0'));
    expect([response.status, response.body]).toEqual([404, '']);
  });

  it('responds to CONNECT with 404', async () => {
    const response = await send(requestText('CONNECT', 'core:1'));
    expect([response.status, response.body]).toEqual([404, error(404, 'not found')]);
  });

  it('checks trust before reporting a missing handler only on the database path', async () => {
    const socket = await dialSecure({ port, host: '127.0.0.1' });
    expect(
      parseResponse(await exchange(socket, requestText('GET', '/core/internal/database'))).status,
    ).toBe(403);
    const other = await dialSecure({ port, host: '127.0.0.1' });
    expect(
      parseResponse(await exchange(other, requestText('GET', '/core/internal/cluster'))).status,
    ).toBe(501);
  });
});

describe('states', () => {
  it('responds with 503 and the reason before initialization, unless the route is allowed then', async () => {
    daemon.database = { open: false, text: 'Database is not yet initialized' };
    expect((await send(requestText('GET', '/core/1.0'))).status).toBe(200);
    const response = await send(requestText('GET', '/core/1.0/cluster'));
    expect([response.status, response.body]).toEqual([
      503,
      error(503, 'Database is not yet initialized'),
    ]);
  });

  it('responds with 503 during shutdown, even for routes that allow a closed database', async () => {
    daemon.shuttingDown = true;
    const response = await send(requestText('GET', '/core/1.0'));
    expect([response.status, response.body]).toEqual([503, error(503, 'Daemon is shutting down')]);
  });
});

describe('bodies', () => {
  const post = (body: string, headers: Record<string, string> = {}) =>
    send(requestText('POST', '/core/internal/cluster', headers, body));

  it.each([
    ['no content type', {}],
    ['another content type', { 'Content-Type': 'application/x-www-form-urlencoded' }],
    ['a broken content type', { 'Content-Type': ';;' }],
    ['JSON', { 'Content-Type': 'application/json; charset=utf-8' }],
  ])('reads JSON with %s', async (_what, headers) => {
    expect((await post('{"a":[1]}', headers)).body).toBe(success('{"a":[1]}'));
  });

  it('keeps integers beyond 2^53', async () => {
    expect((await post('{"n":9223372036854775807}')).body).toBe(
      success('{"n":9223372036854775807}'),
    );
  });

  it('reports what is wrong with malformed JSON', async () => {
    const response = await post('{"a":');
    expect(response.status).toBe(400);
    expect(response.body).toMatch(/Failed to read the request body: .*JSON/);
  });

  it('reports a body that is not UTF-8', async () => {
    const latin1 = Buffer.from('{"name":"Grüße"}', 'latin1');
    const head = `POST /core/internal/cluster HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: ${latin1.length}\r\n\r\n`;
    expect(await send(Buffer.concat([Buffer.from(head), latin1]))).toMatchObject({
      status: 400,
      body: expect.stringContaining('Failed to read the request body: it is not UTF-8 (line 1)'),
    });
  });

  it('rejects a body over the limit, with or without Content-Length', async () => {
    const large = JSON.stringify('x'.repeat(100));
    expect((await post(large)).status).toBe(413);
    const chunked = await send(
      `POST /core/internal/cluster HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n66\r\n${large}\r\n0\r\n\r\n`,
    );
    expect([chunked.status, chunked.body]).toEqual([
      413,
      error(413, 'The request body is larger than the 64 bytes allowed here'),
    ]);
  });

  it('reads chunked bodies', async () => {
    const response = await send(
      'POST /core/internal/cluster HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n[1,\r\n2\r\n2]\r\n0\r\n\r\n',
    );
    expect(response.body).toBe(success('[1,2]'));
  });
});

describe('responses', () => {
  it("map a handler's error to a status and an error code", async () => {
    const response = await send(requestText('POST', '/core/control'));
    expect(response.status).toBe(409);
    expect(response.headers['x-microcluster-error']).toBe('CONFLICT');
    expect(response.body).toContain('"error":"a \\u003cb\\u003e"');
  });

  it('never reveal the details of an unexpected error', async () => {
    const response = await send(requestText('PUT', '/core/control'));
    expect(response.status).toBe(500);
    expect(response.body).not.toContain('not a function');
  });

  it('can be empty', async () => {
    const response = await send(requestText('PATCH', '/core/internal/database'));
    expect([response.status, response.body, response.headers['content-length']]).toEqual([
      200,
      '',
      '0',
    ]);
  });

  it('have null metadata for null', async () => {
    expect((await send(requestText('GET', '/core/1.0/cluster'))).body).toBe(success('null'));
  });

  it('can be followed by an action of the handler', async () => {
    afterwards.length = 0;
    expect((await send(requestText('POST', '/core/control/shutdown'))).status).toBe(200);
    await expect.poll(() => afterwards).toEqual(['before', 'after']);
  });

  it('keep the connection alive for further requests', async () => {
    const socket = await dialPlain({ path: daemon.socketPath });
    const first = await exchange(
      socket,
      requestText('GET', '/core/1.0', { Connection: '' }),
      /\}\n$/,
    );
    expect(parseResponse(first).status).toBe(200);
    const second = await exchange(socket, requestText('GET', '/core/1.0/cluster'));
    expect(parseResponse(second).body).toBe(success('null'));
  });

  it.each(['FOO', 'get', 'GETX'])('reject the unknown method %s', async (method) => {
    const response = await send(`${method} /core/1.0 HTTP/1.1\r\nHost: x\r\n\r\n`);
    expect([response.status, response.body]).toEqual([
      404,
      error(404, `Method '${method}' not found`),
    ]);
  });

  it('use the envelope for input that is not HTTP', async () => {
    const response = await send('nonsense\r\n\r\n');
    expect([response.status, response.body]).toEqual([
      400,
      error(400, 'The request is not valid HTTP'),
    ]);
  });
});
