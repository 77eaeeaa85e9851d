import { describe, expect, it } from 'vitest';
import {
  auditable,
  bearerToken,
  isApiToken,
  issuerOf,
  linkTo,
  newApiToken,
  newId,
  newOneTimeSecret,
  pastedCode,
  PREFIXES,
} from './formats.js';

const code = newOneTimeSecret(PREFIXES.loginCode, 'n1.example.org');
const link = linkTo('https://10.0.0.1:8444/console/', code);

describe('pastedCode', () => {
  it.each([
    ['a code', code],
    ['a link', link],
    ['white space and a byte order mark', `\uFEFF  ${link}\r\n`],
    ['a wrapped line', link.replace(/.{30}/g, '$&\n  ')],
    ['quotes', `"${code}"`],
    ['a link at the end of a sentence', `Open <${link}>.`],
    ['a final period', `${link}.`],
    ['the whole output of microctl console', `${link}\nThe link logs in ops. It works once.\n`],
  ])('reads %s', (_, text) => {
    expect(pastedCode(text)).toBe(code);
  });
});

it('names the issuer only in a complete secret of the expected kind', () => {
  expect(issuerOf(PREFIXES.loginCode, code)).toBe('n1.example.org');
  expect(issuerOf(PREFIXES.loginCode, code.slice(0, -1))).toBeUndefined();
  expect(issuerOf(PREFIXES.ticket, code)).toBeUndefined();
});

it("leaves other Authorization headers to the application's hook", () => {
  const token = newApiToken(newId());
  expect(isApiToken(token)).toBe(true);
  expect(bearerToken(`bearer  ${token}`)).toBe(token);
  expect(bearerToken('Bearer eyJhbGciOi')).toBeUndefined();
  expect(bearerToken(`Basic ${token}`)).toBeUndefined();
  expect(bearerToken(undefined)).toBeUndefined();
});

it('hides a secret that was given as a name', () => {
  const names = [link, newApiToken(newId()), 'mcapi_ci'].map(auditable);
  expect(names).toEqual(['(a secret)', '(a secret)', 'mcapi_ci']);
});
