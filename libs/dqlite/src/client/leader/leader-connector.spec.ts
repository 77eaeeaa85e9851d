import { describe, expect, it } from 'vitest';
import { dialTcp } from '../../transport/index.js';
import type { NodeRole } from '../../values.js';
import { response } from '../../wire/server-side.fixture.js';
import { scriptedServer } from '../scripted-server.fixture.js';
import { LeaderConnector } from './leader-connector.js';

/** The response of a node that knows no leader. */
const NO_LEADER = response.server(0n, '');

describe('the search when there is no leader', () => {
  it('lasts until the deadline, but only one round if earlier searches have already failed for longer', async () => {
    let dialed = 0;
    const connector = new LeaderConnector({
      servers: () => [{ address: '127.0.0.1:1', role: 'voter' }],
      dial: async () => {
        dialed += 1;
        throw new Error('connection refused');
      },
    });
    const wait = { deadlineMs: 1_500, joinsSearch: true };
    await expect(connector.connect(wait)).rejects.toThrow('refused');
    expect(dialed).toBeGreaterThan(1);
    dialed = 0;
    await expect(connector.connect(wait)).rejects.toThrow('refused');
    expect(dialed).toBe(1);
  });
});

it('finds a leader that is elected while the previous one is silent', async () => {
  await using silent = await scriptedServer(() => undefined);
  await using voter = await scriptedServer((_type, count) =>
    response.server(2n, count === 1 ? silent.address : voter.address),
  );
  const connector = new LeaderConnector({
    dial: dialTcp,
    servers: () => [
      { address: silent.address, role: 'voter' },
      { address: voter.address, role: 'voter' },
    ],
    staggerMs: 5,
    attemptTimeoutMs: 600_000,
  });
  const found = await connector.connect({ deadlineMs: 30_000 });
  found.close();
  expect(found.address).toBe(voter.address);
});

describe('non-voters', () => {
  /**
   * Searches a voter that knows no leader and another node, which is the leader if `leads`. @returns the number of
   * requests to each
   */
  async function search(role: NodeRole, leads: boolean, deadlineMs: number) {
    await using voter = await scriptedServer(() => NO_LEADER);
    await using other = await scriptedServer(() =>
      leads ? response.server(2n, other.address) : NO_LEADER,
    );
    const connector = new LeaderConnector({
      dial: dialTcp,
      servers: () => [
        { address: voter.address, role: 'voter' },
        { address: other.address, role },
      ],
      maxBackoffMs: 10,
    });
    const found = await connector.connect({ deadlineMs }).catch(() => undefined);
    found?.close();
    return {
      leader: found?.address === other.address,
      voter: voter.requests(),
      other: other.requests(),
    };
  }

  it.each(['stand-by', 'spare'] as const)(
    'are rarely polled while voters respond: a %s',
    async (role) => {
      const polled = await search(role, false, 500);
      expect(polled.voter).toBeGreaterThanOrEqual(4);
      expect(polled.other).toBeLessThanOrEqual(polled.voter / 4);
    },
  );

  it('are still found if they have become leader', async () => {
    expect(await search('spare', true, 30_000)).toEqual({ leader: true, voter: 4, other: 1 });
  });
});
