import { describe, expect, it } from 'vitest';
import { newJobId } from './job-id.js';

describe('newJobId', () => {
  it('returns a version 7 UUID that starts with the time', () => {
    expect(newJobId(0x0123_4567_89ab)).toMatch(
      /^01234567-89ab-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/,
    );
  });

  it('returns different ids within one millisecond', () => {
    expect(newJobId(1)).not.toBe(newJobId(1));
  });
});
