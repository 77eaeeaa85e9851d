import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { ManagementServer } from '../http/servers/management-server.js';
import { TestApplication } from './application.fixture.js';

const management = { address: '127.0.0.1:0', hostNames: ['console.example.com'] };
const started = await TestApplication.start({ management });
afterAll(() => started[Symbol.asyncDispose]());
const { host: own } = new URL(started.app.get(ManagementServer).url ?? '');

/** Resolves when the server has closed the connection. */
function send(address: string, head: string): Promise<string> {
  const client = connect(Number(address.split(':')[1]), '127.0.0.1');
  client.write(`${head}\r\n\r\n`);
  return text(client).catch(() => '');
}

it.each([
  ['/', own, `${own}/`],
  ['/core/1.0/livez?a=%20', own, `${own}/core/1.0/livez?a=%20`],
  ['/', 'Console.example.com:9444', 'console.example.com:9444/'],
  ['/', 'other.example', `${own}/`],
  ['/', '127.0.0.1:9444', '127.0.0.1:9444/'],
  ['/', 'console.example.com:1@other.example', `${own}/`],
  ['//other.example/', own, `${own}//other.example/`],
  ['http://other.example/a', own, `${own}/a`],
  ['*', own, `${own}/`],
])('redirects plain HTTP for %s at %s to HTTPS', async (target, host, expected) => {
  const response = await send(own, `GET ${target} HTTP/1.1\r\nHost: ${host}`);
  expect(response).toMatch(/^HTTP\/1.1 307 /);
  expect(/^Location: (.*)/m.exec(response)?.[1]).toBe(`https://${expected}`);
});

it('reveals no address to a client behind NAT, and says what to type', async () => {
  const response = await send(own, 'GET / HTTP/1.1\r\nHost: 192.0.2.1:8444');
  expect(response).toMatch(/^HTTP\/1.1 400 .*https:\/\//s);
  expect(response).not.toMatch(/127\.0\.0\.1|192\.0\.2\.1/);
});

it('serves no route over plain HTTP', async () => {
  const head = `GET /core/1.0/livez HTTP/1.1\r\nHost: ${own}`;
  expect(await send(own, `${head}\r\nConnection: Upgrade\r\nUpgrade: dqlite`)).not.toMatch(
    / (101|200) /,
  );
  expect(await send(own, `${head}\r\n\r\n${head}`)).not.toContain(' 200 ');
});

it("does not respond to plain HTTP on the Core API's port", async () => {
  expect(await send(await started.bootstrap(), 'GET / HTTP/1.1\r\nHost: a')).not.toContain('HTTP');
});
