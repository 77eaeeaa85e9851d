/** Generates almost valid input for a parser, by making a few random edits to valid input. */
import * as fc from 'fast-check';

/** Replaces the bytes at an offset with other bytes. */
interface Edit {
  /** The offset, modulo the length of the input. */
  readonly at: number;
  /** The number of bytes to remove. */
  readonly removed: number;
  readonly added: Buffer;
  /** How many times `added` is inserted. */
  readonly times: number;
}

/** Bytes that often expose parser bugs, in any format. */
const AWKWARD = ['\0', '\r\n', '\n', ' ', '"', "'", '\\', ':', '{', '[', '-1', '1e999', '\ufeff'];
const NOT_UTF8 = [Buffer.from([0xff]), Buffer.from([0xc0, 0x80]), Buffer.from([0xed, 0xa0, 0x80])];

/**
 * Generates an entry of `corpus` with up to five edits.
 *
 * @param corpus valid inputs, as a list or as an arbitrary
 * @param tokens keywords and separators of the format, which the edits insert
 */
export function mutated(
  corpus: readonly (string | Buffer)[] | fc.Arbitrary<string | Buffer>,
  tokens: readonly string[] = [],
): fc.Arbitrary<Buffer> {
  const original = corpus instanceof fc.Arbitrary ? corpus : fc.constantFrom(...corpus);
  const edit: fc.Arbitrary<Edit> = fc.record({
    at: fc.nat(),
    removed: fc.oneof(fc.nat({ max: 4 }), fc.nat({ max: 4 }), fc.nat({ max: 2_000 })),
    added: addition(tokens),
    times: fc.oneof(
      { weight: 20, arbitrary: fc.constant(1) },
      { weight: 1, arbitrary: fc.nat({ max: 5_000 }) },
    ),
  });
  return fc
    .tuple(original, fc.array(edit, { maxLength: 5 }))
    .map(([bytes, edits]) => edits.reduce(apply, Buffer.from(bytes)));
}

/** Like {@link mutated}, but generates strings. */
export function mutatedText(
  corpus: readonly string[] | fc.Arbitrary<string>,
  tokens: readonly string[] = [],
): fc.Arbitrary<string> {
  return mutated(corpus, tokens).map((bytes) => bytes.toString('utf8'));
}

function addition(tokens: readonly string[]): fc.Arbitrary<Buffer> {
  const known = [...AWKWARD, ...tokens].map((token) => Buffer.from(token));
  return fc.oneof(
    fc.constant(Buffer.alloc(0)),
    fc.uint8Array({ minLength: 1, maxLength: 6 }).map((bytes) => Buffer.from(bytes)),
    fc.constantFrom(...known, ...NOT_UTF8),
  );
}

function apply(bytes: Buffer, { at, removed, added, times }: Edit): Buffer {
  const start = at % (bytes.length + 1);
  const inserted = Array.from({ length: times }, () => added);
  return Buffer.concat([bytes.subarray(0, start), ...inserted, bytes.subarray(start + removed)]);
}
