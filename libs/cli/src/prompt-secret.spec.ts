import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { promptSecret } from './prompt-secret.js';

const { signal } = new AbortController();

/** Prompts and types `keys`. Each element arrives as one chunk. */
async function answerWith(...keys: readonly string[]) {
  const [input, output] = [new PassThrough(), new PassThrough()];
  const answer = promptSecret('Token: ', signal, input, output);
  for (const key of keys) input.write(key);
  return { answer: await answer, shown: await text(output.end()) };
}

it('shows the prompt but does not echo the input', async () => {
  expect(await answerWith('a', 'b', 'x', '\u007F', 'c', '\r')).toEqual({
    answer: 'abc',
    shown: 'Token: \n',
  });
});

it.each([['ab\rcd\ref\r'], ['ab\rcd\ref', '\r']])(
  'reads all lines of pasted text, %j',
  async (...keys) => {
    expect((await answerWith(...keys)).answer).toBe('ab\ncd\nef');
  },
);

it('treats the end of input as an empty answer', async () => {
  expect((await answerWith('\u0004')).answer).toBe('');
});

it('rejects when aborted, and restores the terminal', async () => {
  const over = new AbortController();
  const input = new PassThrough();
  const answer = promptSecret('Token: ', over.signal, input, new PassThrough());
  over.abort(new Error('too late'));
  await expect(answer).rejects.toThrow('too late');
  expect(input.isPaused()).toBe(true);
});
