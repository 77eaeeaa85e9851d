import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { PeerLink } from './peer-link.js';
import { grantedVote, preamble } from './raft-messages.js';

afterEach(() => {
  vi.useRealTimers();
});

it('does not redial for each message that was queued while a dial timed out', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const local = new PassThrough();
  let dials = 0;
  const dial = async () => {
    dials += 1;
    vi.advanceTimersByTime(5_000);
    throw new Error('the dial timed out');
  };
  const link = new PeerLink({ address: '127.0.0.1:1', local, dial });
  const send = async (count: number) => {
    for (let term = 1n; term <= count; term += 1n) {
      local.write(grantedVote(term, false));
      await turn();
    }
  };
  local.write(preamble({ id: 7n, address: '127.0.0.1:9001' }));
  await send(20);
  expect(dials).toBe(1);

  vi.advanceTimersByTime(1_000);
  await send(20);
  expect(dials).toBe(2);
  link.close();
});
