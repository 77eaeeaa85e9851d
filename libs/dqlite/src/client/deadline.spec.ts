import { expect, it } from 'vitest';
import { Deadline } from './deadline.js';

it.each([2 ** 31, 2 ** 40, Infinity])(
  'a deadline of %d ms does not expire immediately',
  async (ms) => {
    const deadline = new Deadline({ deadlineMs: ms });
    const { signal, dispose } = deadline.toSignal();
    await deadline.pause(5, 'A pause');
    expect(signal.aborted).toBe(false);
    expect(deadline.isOver).toBe(false);
    dispose();
  },
);
