import { describe, expect, it } from 'vitest';
import { assertAddress } from './address.js';

describe('assertAddress', () => {
  it.each([
    '127.0.0.1:9001',
    '[::1]:9001',
    '[fe80::1%eth0]:8443',
    '10.0.0.1:65535',
    'n1.example.com:1',
  ])('accepts %s', (address) => {
    expect(() => assertAddress(address)).not.toThrow();
  });

  it.each([
    '',
    '127.0.0.1',
    'n 1:9001',
    '::1:9001',
    '[::1]',
    '[10.0.0.1]:1',
    '10.0.0.1:0',
    '10.0.0.1:65536',
    '10.0.0.1:x',
    '300.0.0.1:1',
  ])('rejects %j and quotes it', (address) => {
    expect(() => assertAddress(address)).toThrow(`Received invalid address "${address}": `);
  });

  it.each([
    ['https://10.0.0.1:9000', 'it is a URL; use only its host and port'],
    ['10.0.0.1:9000\r', '"10.0.0.1:9000\\r": it begins or ends with white space'],
    ['"10.0.0.1:9000"', 'it has quotes'],
  ])('explains what is wrong with %j', (address, reason) => {
    expect(() => assertAddress(address)).toThrow(reason);
  });
});
