import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { preamble } from './raft-messages.js';
import { SyntheticHeartbeats } from './synthetic-heartbeats.js';

const SELF = preamble({ id: 7n, address: '127.0.0.1:9001' });

const words = (...values: readonly (bigint | number)[]) =>
  Buffer.from(BigUint64Array.from(values, BigInt).buffer);
/**
 * The header of an AppendEntries request from the leader of `term`, with one entry of 40 bytes that follows `entry`.
 */
const append = (term: number, entry: number, entryTerm: number) =>
  words(1, 64, term, entry, entryTerm, entry, 1, term, 0x2800000001n, 5);
const response = (term: number, rejected: number, last: number) =>
  words(2, 24, term, rejected, last);

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
});
afterEach(() => {
  vi.useRealTimers();
});

/** Returns the synthetic message that is sent after `messages` and two seconds of silence. */
async function repeatedAfter(messages: readonly Buffer[]): Promise<Buffer | undefined> {
  const stream = new PassThrough();
  const heartbeats = new SyntheticHeartbeats(async () => ({ stream, fingerprint: undefined }));
  const sent: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => sent.push(chunk));
  for (const message of messages) heartbeats.record(message);
  vi.advanceTimersByTime(2_000);
  await heartbeats.send(SELF);
  const all = Buffer.concat(sent);
  expect(heartbeats.silentMs).toBe(all.length > 0 ? 2_000 : undefined);
  return all.length > 0 ? all.subarray(SELF.length) : undefined;
}

it('repeats a request that the follower has accepted, without its entries', async () => {
  const sent = await repeatedAfter([append(3, 8, 2), append(3, 9, 3), append(3, 10, 3)]);

  expect(sent).toEqual(words(1, 48, 3, 9, 3, 0, 0, 0));
});

it.each([
  ['the leader has not advanced past the entry', [append(3, 9, 3), append(3, 9, 3)]],
  ['the follower may have stale entries after it', [append(3, 7, 2), append(3, 8, 2)]],
  [
    'the follower had fewer entries than the leader assumed',
    [append(3, 8, 2), append(3, 9, 3), append(3, 5, 1)],
  ],
  ['the leader has been re-elected', [append(3, 8, 2), append(3, 9, 3), append(4, 9, 3)]],
  ['the follower rejected the last request', [response(3, 0, 9), response(3, 12, 9)]],
])('sends nothing if %s', async (_why, messages) => {
  expect(await repeatedAfter(messages)).toBeUndefined();
});

it('reports no stored entry in a synthetic response', async () => {
  expect(await repeatedAfter([response(3, 0, 9), response(3, 0, 10)])).toEqual(response(3, 0, 0));
});

it('does not refer to an entry that may still be in transit', () => {
  const heartbeats = new SyntheticHeartbeats(() => Promise.reject(new Error('not dialed')));
  heartbeats.record(append(3, 8, 2));
  heartbeats.record(append(3, 9, 3));
  vi.advanceTimersByTime(900);

  expect(heartbeats.silentMs).toBeUndefined();
});
