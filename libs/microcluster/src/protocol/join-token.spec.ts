import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isInvalidValueError } from '../errors/invalid-value-error.js';
import { faultOf } from './fault-of.fixture.js';
import { decodeJoinToken, encodeJoinToken, generateTokenSecret } from './join-token.js';

const token = {
  secret: 'ab'.repeat(32),
  fingerprint: '01'.repeat(32),
  joinAddresses: ['10.0.0.1:8443', '[fe80::1%eth0]:8443'],
};

const whole = encodeJoinToken(token);

const textOf = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64');

describe('join tokens', () => {
  it('are base64 of compact JSON in a fixed order', () => {
    expect(Buffer.from(encodeJoinToken(token), 'base64').toString()).toBe(
      `{"secret":"${token.secret}","fingerprint":"${token.fingerprint}","join_addresses":["10.0.0.1:8443","[fe80::1%eth0]:8443"]}`,
    );
  });

  it('round-trip, ignoring surrounding white space and canonicalizing addresses', () => {
    expect(decodeJoinToken(encodeJoinToken(token))).toEqual(token);
    const text = textOf({
      Secret: token.secret.toUpperCase(),
      fingerprint: token.fingerprint,
      join_addresses: ['10.0.0.1:8443', '[FE80:0::1%eth0]:8443'],
    });
    expect(decodeJoinToken(` ${text}\n`)).toEqual(token);
  });

  it('have fresh secrets of 32 bytes', () => {
    expect(generateTokenSecret()).toMatch(/^[0-9a-f]{64}$/);
    expect(generateTokenSecret()).not.toBe(generateTokenSecret());
  });

  it.each([
    ['wrapped over lines', (text: string) => text.replace(/.{64}/g, '$&\r\n')],
    ['wrapped and indented by a mail program', (text: string) => text.replace(/.{40}/g, '$&\n   ')],
    ['with a blank inside', (text: string) => `${text.slice(0, 9)} ${text.slice(9)}`],
    ['with a no-break space inside', (text: string) => `${text.slice(0, 9)}\u00A0${text.slice(9)}`],
    ['in straight quotes', (text: string) => `"${text}"\n`],
    ['in single quotes', (text: string) => ` '${text}'`],
    ['in smart quotes', (text: string) => `“${text}”`],
    ['in German quotes', (text: string) => `„${text}“`],
    ['with one quote of two', (text: string) => `${text}’`],
    [
      'with a zero-width space inside',
      (text: string) => `${text.slice(0, 9)}\u200B${text.slice(9)}`,
    ],
    ['with a byte-order mark', (text: string) => `\uFEFF${text}`],
    ['without its padding', (text: string) => text.replace(/=+$/, '')],
    ['quoted by a mail program', (text: string) => text.replace(/.{60}/g, '> $&\n') + '\n> '],
    ['at the end of a sentence', (text: string) => `${text}.`],
    ['in Markdown bold', (text: string) => `**${text}**`],
    ['out of JSON', (text: string) => `"${text}",`],
    ['in brackets', (text: string) => `<${text}>`],
    ['with its name', (text: string) => `Token for c2: ${text}`],
    ['out of a table', (text: string) => `| c2 | ${text} |`],
    ['with the command', (text: string) => `root@c1:~# microctl tokens add c2\n${text}`],
    ['with half of its padding', (text: string) => text.replace(/==$/, '=')],
  ])('are parsed %s', (_how, copy) => {
    // Use three lengths, because the length determines the base64 padding.
    for (const address of ['10.0.0.1:8443', '10.0.0.1:84', '10.0.0.1:844']) {
      const one = { ...token, joinAddresses: [address] };
      expect(decodeJoinToken(copy(encodeJoinToken(one)))).toEqual(one);
    }
  });

  it.each([
    ['', /it is empty/],
    [' “” \n', /it is empty/],
    ['no! token', /it is not base64, because it contains "!"/],
    [`${whole.slice(0, 40)}…${whole.slice(60)}`, /it is not base64, because it contains "…"/],
    [`${whole.slice(0, 40)}…`, /its end is missing/],
    [`| c2 | ${whole} | 2026-01-31 |`, /it is not base64|something follows its end/],
    [whole.slice(0, 80), /its end is missing/],
    [whole.slice(8), /its beginning is missing, or it is not a token/],
    [`${textOf({})}${textOf({})}`, /something follows its end, perhaps a second token/],
    [`${textOf({ a: 1 })}\n${textOf({ a: 1 })}`, /more than one token|perhaps a second token/],
    [`${Buffer.from('{}{}{}').toString('base64')}`, /it is more than one token/],
    [whole.replace(/=*$/, 'A'), /characters are missing or were added|its end is missing/],
    [Buffer.from('{').toString('base64'), /its end is missing/],
    [textOf([]), /Invalid join token: it must be an object/],
    [textOf({ ...token, secret: 'short' }), /secret must be 64 hexadecimal digits/],
    [textOf({ secret: token.secret, fingerprint: token.fingerprint }), /must be a list/],
    [textOf({ ...token, join_addresses: [] }), /at least one member/],
    [textOf({ ...token, join_addresses: ['-host:1'] }), /Invalid address "-host:1"/],
    [textOf({ ...token, join_addresses: [''] }), /join_addresses.0/],
  ])('reject invalid input %#', (text, message) => {
    expect(() => decodeJoinToken(text)).toThrow(message);
  });

  it('never quote the secret in an error', () => {
    const text = textOf({ ...token, secret: `${'ab'.repeat(31)}zz`, join_addresses: [] });
    expect(() => decodeJoinToken(text)).toThrow(
      expect.objectContaining({ message: expect.not.stringContaining('abab') }),
    );
  });

  it('throw only InvalidValueError for any input', async () => {
    const garbage = fc.oneof(
      fc.string(),
      fc.base64String(),
      fc.jsonValue().map(textOf),
      fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64')),
    );
    await fc.assert(
      fc.property(garbage, (text) => {
        const fault = faultOf(() => decodeJoinToken(text));
        expect(fault === undefined || isInvalidValueError(fault)).toBe(true);
      }),
    );
  });
});
