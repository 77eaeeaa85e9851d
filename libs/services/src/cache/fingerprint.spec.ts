import { expect, it } from 'vitest';
import { fingerprintOf } from './fingerprint.js';

class Price {
  constructor(readonly cents) {}
}

class Secret {
  readonly name = 'visible';
  readonly #value = Math.random();

  reveal() {
    return this.#value;
  }
}

const digestOf = (value) => fingerprintOf(value, Infinity).digest;

function distinctValues() {
  const cyclic = {};
  cyclic.self = cyclic;
  return [
    [undefined, null, 'null', 0, -0, '0', 0n, NaN, false, '', '\uD800', '\uD801'],
    [{}, Object.create(null), [], [undefined], [[], []], [[[]]], ['a', 'b'], ['ab'], cyclic],
    [{ cents: 1 }, { euros: 1 }, new Price(1), new Price(2), Object.assign([], { total: 1 })],
    [new Date(0), new Date(1), new Date(NaN), /a/, /a/i, new URL('http://a'), new URL('http://b')],
    [new Map(), new Map([[1, 2]]), new Map([[1, 3]]), new Set(), new Set([1, 2])],
    [Buffer.of(1), Buffer.of(2), Uint8Array.of(1), Uint8Array.of(1).buffer, new ArrayBuffer(1)],
  ].flat();
}

it('gives equal values the same digest, and different values different ones', () => {
  const digests = distinctValues().map(digestOf);
  expect(digests).not.toContain(undefined);
  expect(new Set(digests).size).toBe(digests.length);
  expect(distinctValues().map(digestOf)).toEqual(digests);
});

it('has no digest for a value with hidden state, and calls no getter', () => {
  const getter = Object.defineProperty({}, 'a', { get: () => expect.unreachable() });
  const values = [new Secret(), () => 1, new WeakMap(), new Blob(['a']), new Proxy({}, {}), getter];
  for (const value of values) expect(digestOf({ value })).toBeUndefined();
});

it('counts nested content', () => {
  const text = 'x'.repeat(10_000);
  const values = [text, Buffer.from(text), new Set([text]), new Error(text), new Blob([text])];
  for (const value of values)
    expect(fingerprintOf(new Price(value), Infinity).bytes).toBeGreaterThan(10_000);
});

it('reads a value of any depth, and stops at the size limit', () => {
  const deep = Array.from({ length: 20_000 }).reduce((next) => ({ next }), {});
  expect(digestOf(deep)).toBeDefined();
  expect(fingerprintOf(deep, 1_000).bytes).toBeLessThan(2_000);
});
