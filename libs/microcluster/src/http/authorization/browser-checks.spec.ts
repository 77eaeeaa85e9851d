import { expect, it } from 'vitest';
import { isAllowedHost, isCrossOrigin } from './browser-checks.js';

it.each([
  ['10.0.0.1:8444', true],
  ['[fd00::1]', true],
  ['N1.example.com.:443', true],
  ['localhost', true],
  [undefined, true],
  ['', false],
  ['other.test', false],
  ['n1.example.com.other.test', false],
  ['10.0.0.1.other.test', false],
  ['localhost:1@other.test', false],
  ['other.test:localhost', false],
  ['[other.test]', false],
])('the host %j is allowed: %s', (host, expected) => {
  expect(isAllowedHost(host, ['localhost', 'n1.example.com'])).toBe(expected);
});

it.each([
  [{}, false],
  [{ 'sec-fetch-site': 'same-origin' }, false],
  [{ 'sec-fetch-site': 'none' }, false],
  [{ 'sec-fetch-site': 'same-site', origin: 'https://n1:8444' }, true],
  [{ 'sec-fetch-site': 'cross-site' }, true],
  [{ origin: 'https://n1:8444' }, false],
  [{ origin: 'https://proxy.test' }, false],
  [{ origin: 'http://proxy.test' }, true],
  [{ origin: 'https://n1:3000' }, true],
  [{ origin: 'null' }, true],
])('a request with %j is cross-origin: %s', (headers, expected) => {
  expect(isCrossOrigin({ host: 'n1:8444', ...headers }, 'https://proxy.test/cluster/')).toBe(
    expected,
  );
});
