import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseDuration, parseTimeLimit } from './typed-duration.js';

describe('parseDuration', () => {
  it.each([
    ['3h', 10_800_000_000_000n],
    ['1h30m', 5_400_000_000_000n],
    ['10s', 10_000_000_000n],
    ['1.5s', 1_500_000_000n],
    ['500ms', 500_000_000n],
    ['7us', 7_000n],
    ['1ns', 1n],
    ['0', 0n],
    ['-5m', -300_000_000_000n],
    ['1d12h', 129_600_000_000_000n],
    ['1h 30m', 5_400_000_000_000n],
    ['2 min', 120_000_000_000n],
    ['1day 12hours', 129_600_000_000_000n],
  ])('parses %s', (text, expected) => {
    expect(parseDuration(text)).toBe(expected);
  });

  it.each(['', 'h', '3', '3x', '3h ', ' 3h', '1h30', '--3h', '1e3s', '.5s', '999999999h'])(
    'rejects %j and quotes it',
    (text) => {
      expect(() => parseDuration(text)).toThrow(`Invalid duration "${text}"`);
    },
  );

  it.each([
    ['2H', 'units must be lowercase'],
    ['30M', 'units must be lowercase'],
    ['3h\r', '"3h\\r": it begins or ends with white space'],
    ['"3h"', 'it has quotes'],
    ['1 30m', 'write it like'],
    ['1,5h', 'write it like'],
    ['1w', 'write it like 10s, 1h30m, 500ms or 7d'],
  ])('explains what is wrong with %j', (text, reason) => {
    expect(() => parseDuration(text)).toThrow(reason);
  });

  it('parses any combination of hours, minutes and seconds', async () => {
    await fc.assert(
      fc.property(fc.nat(10_000), fc.nat(59), fc.nat(59), (h, m, s) => {
        expect(parseDuration(`${h}h${m}m${s}s`)).toBe(BigInt(h * 3600 + m * 60 + s) * 10n ** 9n);
      }),
    );
  });
});

describe('parseTimeLimit', () => {
  it.each([
    ['0', 0],
    ['5', 5000],
    ['0.5', 500],
    ['2m', 120_000],
    ['1ns', 1],
  ])('parses %s as %d ms', (text, expected) => {
    expect(parseTimeLimit(text)).toBe(expected);
  });

  it('rejects negative and invalid durations', () => {
    expect(() => parseTimeLimit('-1s')).toThrow('must not be negative');
    expect(() => parseTimeLimit('soon')).toThrow('Invalid duration "soon"');
  });
});
