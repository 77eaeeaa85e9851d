import { expect, it } from 'vitest';
import { CrashOutput } from './crash-output.js';

const ASSERTION = "vfs.c:1: Assertion `rv == 0' failed.";

it.each([1, 7, Infinity])(
  'keeps the assertion and the innermost frames, in chunks of %d',
  (size) => {
    const frames = Array.from({ length: 1_000 }, (_, at) => `libdqlite.so.0(+0x${at})[0x7f0000]`);
    const text = [
      'x'.repeat(5_000),
      ASSERTION,
      'Backtrace of the database process:',
      ...frames,
    ].join('\n');
    const output = new CrashOutput();

    for (let at = 0; at < text.length; at += size) output.append(text.slice(at, at + size));

    expect(output.lastLine).toBe(ASSERTION);
    expect(output.frames?.slice(0, 100)).toEqual(frames.slice(0, 100));
    expect(output.frames?.length).toBeLessThan(frames.length);
  },
);

it('has no frames if the process wrote no backtrace', () => {
  const output = new CrashOutput();

  output.append(`earlier\n${ASSERTION}\n`);

  expect([output.lastLine, output.frames]).toEqual([ASSERTION, undefined]);
});
