/** Tests that a removal goes to the leader, or to its successor if the leader is unavailable. */
import { describe, expect, it } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { callLeader, leaderAfter } from './next-leader.js';

const [FORMER, NEXT] = ['10.0.0.1:8443', '10.0.0.2:8443'] as const;
const TIMEOUT_MS = 250;
const never = new AbortController().signal;

describe('the successor of a leader', () => {
  it('is the first other member that becomes the leader', async () => {
    const seen = [FORMER, undefined, NEXT];
    await expect(leaderAfter(FORMER, () => Promise.resolve(seen.shift()), never)).resolves.toBe(
      NEXT,
    );
    expect(seen).toEqual([]);
  });

  it('is awaited only until the timeout, even if a lookup hangs', async () => {
    const stuck = (signal: AbortSignal) =>
      new Promise<never>((_, reject) => {
        signal.addEventListener('abort', () => reject(new Error('aborted')));
      });
    for (const findLeader of [() => Promise.resolve(FORMER), stuck]) {
      await expect(leaderAfter(FORMER, findLeader, never, TIMEOUT_MS)).rejects.toThrow(
        `${FORMER} is no longer the leader, and no new leader has been found; try again in a few seconds`,
      );
    }
  });

  it('is not awaited after the caller aborts or the lookup fails', async () => {
    const given = AbortSignal.abort(new Error('the client left'));
    const lookup = () => Promise.resolve(FORMER);
    await expect(leaderAfter(FORMER, lookup, given)).rejects.toThrow('the client left');
    const broken = () => Promise.reject(new Error('closed'));
    await expect(leaderAfter(FORMER, broken, never)).rejects.toThrow('closed');
  });
});

describe('a forwarded removal', () => {
  const unavailable = MicroclusterClientError.replied(503, 'not the leader');

  /** Forwards a removal, which the members in `rejections` reject. Resolves with the addresses that were called. */
  async function pass(
    rejections: Readonly<Record<string, Error>>,
    findLeader = async (): Promise<string | undefined> => NEXT,
  ) {
    const calls: string[] = [];
    const call = async (address: string): Promise<void> => {
      calls.push(address);
      const rejection = rejections[address];
      if (rejection !== undefined) throw rejection;
    };
    await callLeader(FORMER, call, findLeader);
    return calls;
  }

  it('is performed by the leader', async () => {
    expect(await pass({})).toEqual([FORMER]);
  });

  it('is performed by the successor of a leader that is unavailable', async () => {
    expect(await pass({ [FORMER]: unavailable })).toEqual([FORMER, NEXT]);
  });

  it("fails with the leader's error if no other member is the leader, or if the error is not a 503", async () => {
    const lookups = [
      () => Promise.resolve(FORMER),
      () => Promise.resolve(undefined),
      () => Promise.reject(new Error('closed')),
    ];
    for (const lookup of lookups) {
      await expect(pass({ [FORMER]: unavailable }, lookup)).rejects.toBe(unavailable);
    }
    const rejected = MicroclusterClientError.replied(404, 'no such member');
    await expect(pass({ [FORMER]: rejected })).rejects.toBe(rejected);
    const lost = MicroclusterClientError.local('DISCONNECTED', 'the connection ended');
    await expect(pass({ [FORMER]: lost })).rejects.toBe(lost);
  });

  it('is retried only once', async () => {
    await expect(pass({ [FORMER]: unavailable, [NEXT]: unavailable })).rejects.toBe(unavailable);
  });
});
