import { expect, it } from 'vitest';
import { TrustedProxies } from './trusted-proxies.js';

const proxies = new TrustedProxies(['127.0.0.1', '10.0.0.0/8', '[fd00::]/8']);

it.each([
  ['127.0.0.1', undefined, '127.0.0.1'],
  ['127.0.0.1', '192.0.2.1', '192.0.2.1'],
  ['192.0.2.9', '192.0.2.1', '192.0.2.9'],
  ['127.0.0.1', '10.0.0.1, 192.0.2.2,192.0.2.1 , 10.1.2.3', '192.0.2.1'],
  ['fd00::1', '192.0.2.1:4711', '192.0.2.1'],
  ['127.0.0.1', '[2001:db8::1]:4711', '2001:db8::1'],
  ['127.0.0.1', '::ffff:192.0.2.1', '192.0.2.1'],
  ['127.0.0.1', '192.0.2.1, unknown', '127.0.0.1'],
  ['127.0.0.1', '', '127.0.0.1'],
  ['', '192.0.2.1', ''],
])('finds the client of %j with the header %j', (peer, header, client) => {
  expect(proxies.clientOf(peer, header)).toBe(client);
});

it.each(['proxy.example.com', '10.0.0.0/33', '10.0.0.1:80', '*'])('rejects %j', (entry) => {
  expect(() => new TrustedProxies([entry])).toThrow('use an IP address or a network');
});
