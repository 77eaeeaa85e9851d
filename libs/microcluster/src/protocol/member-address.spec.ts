import { expect, it } from 'vitest';
import { Address } from './address.js';
import { parseMemberAddress, requireReachable } from './member-address.js';

it('rejects wildcard, multicast and broadcast addresses for a member', () => {
  expect(parseMemberAddress('[FD00:0::1]:9000').toString()).toBe('[fd00::1]:9000');
  for (const text of ['0.0.0.0:9000', '[::]:9000', '[0:0::0]:9000', '[::ffff:0.0.0.0]:9000']) {
    expect(() => parseMemberAddress(text, ['10.0.0.7', 'fd00::7'])).toThrow(
      `Invalid address "${text}": it is a wildcard address; use an address at which the other members can reach this machine, such as 10.0.0.7:9000 or [fd00::7]:9000.`,
    );
  }
  expect(() => parseMemberAddress('0.0.0.0:1')).toThrow(/reach this machine\.$/);
  for (const text of ['224.0.0.1:1', '255.255.255.255:1', '[ff02::1]:1', '[::ffff:224.0.0.1]:1']) {
    expect(() => parseMemberAddress(text)).toThrow(
      'it is a multicast or broadcast address; use an address',
    );
  }
});

it('rejects a loopback address if the cluster is on other machines', () => {
  const own = ['10.0.0.7', 'fd00::7'];
  const tryWith = (text: string, ...others: string[]) =>
    requireReachable(Address.parse(text), others, own);
  for (const text of ['127.0.0.1:1', '[::1]:1', '127.8.0.1:1']) {
    expect(() => tryWith(text, '10.0.0.5:1', '[fd00::5]:1')).toThrow(
      `Invalid address "${text}": it is a loopback address, but the cluster is on other machines; use an address at which they can reach this machine, such as 10.0.0.7:1 or [fd00::7]:1.`,
    );
  }
  expect(() => tryWith('127.0.0.1:1', '127.0.0.1:2')).not.toThrow();
  expect(() => tryWith('127.0.0.1:1', '10.0.0.7:2', '10.0.0.5:2')).not.toThrow();
  expect(() => tryWith('10.0.0.7:1', '10.0.0.5:1')).not.toThrow();
});
