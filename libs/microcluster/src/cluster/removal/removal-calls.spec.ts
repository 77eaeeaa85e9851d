import { describe, expect, it } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { resetMember } from './removal-calls.js';

describe('the reset of a removed member', () => {
  function resetFailingWith(error: Error): Promise<string | undefined> {
    const peers = {
      async with(): Promise<never> {
        throw error;
      },
    };
    const target = { name: 'c2', address: '10.0.0.2:9000' };
    return resetMember(peers, target, false, new AbortController().signal);
  }

  it.each(['UNREACHABLE', 'DISCONNECTED'] as const)(
    'is skipped if the member is %s, because it has reset itself',
    async (code) => {
      const error = MicroclusterClientError.local(code, 'nothing listens there');
      expect(await resetFailingWith(error)).toBe('nothing listens there');
    },
  );

  it('fails if the member responds with an error', async () => {
    const error = MicroclusterClientError.replied(500, 'out of order');
    await expect(resetFailingWith(error)).rejects.toThrow('out of order');
  });
});
