import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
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

describe('a released connection', () => {
  /** A connector that has connected to the first server, and has got that connection back. */
  async function afterRelease(...servers: { address: string }[]) {
    let known = servers.slice(0, 1);
    const connector = new LeaderConnector({
      dial: dialTcp,
      servers: () => known.map(({ address }) => ({ address, role: 'voter' })),
      staggerMs: 5,
      attemptTimeoutMs: 600_000,
    });
    const released = await connector.connect();
    connector.release(released);
    known = servers;
    return { connector, released };
  }

  it('serves one caller at a time, and only one is kept', async () => {
    await using leader = await scriptedServer(() => response.server(1n, leader.address));
    const { connector, released } = await afterRelease(leader);

    const both = await Promise.all([connector.connect(), connector.connect()]);
    expect(both.map((connection) => connection === released)).toEqual([true, false]);

    for (const connection of both) connector.release(connection);
    expect(both.filter(({ closed }) => closed)).toHaveLength(1);
  });

  it.each(['silent', 'reset'])('is replaced if it is %s', async (fault) => {
    let firstSocket;
    await using leader = await scriptedServer((_type, count, socket) => {
      firstSocket ??= socket;
      if (count === 1 || socket !== firstSocket) return response.server(1n, leader.address);
      if (fault === 'reset') socket.resetAndDestroy();
      return undefined;
    });
    await using follower = await scriptedServer(() => response.server(1n, leader.address));
    const { connector, released } = await afterRelease(leader, follower);

    expect(await connector.connect()).toMatchObject({ address: leader.address, closed: false });
    await expect.poll(() => released.closed).toBe(true);
  });

  it('is replaced a minute after it was opened, even if it is used often', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    await using leader = await scriptedServer(() => response.server(1n, leader.address));
    const { connector, released } = await afterRelease(leader);

    vi.advanceTimersByTime(59_000);
    expect(await connector.connect()).toBe(released);
    connector.release(released);
    vi.advanceTimersByTime(2_000);
    expect(await connector.connect()).not.toBe(released);
    expect(released.closed).toBe(true);
  });

  it('is closed if its caller has abandoned a request', async () => {
    await using leader = await scriptedServer(() => response.server(1n, leader.address));
    const { connector } = await afterRelease(leader);
    const connection = await connector.connect();
    const abandoned = connection.leader();

    connector.release(connection);

    await expect(abandoned).rejects.toMatchObject({ code: 'CLOSED' });
  });

  it('is closed if the connector is closed', async () => {
    await using leader = await scriptedServer(() => response.server(1n, leader.address));
    const { connector } = await afterRelease(leader);
    const inUse = await connector.connect();

    connector.close();
    connector.release(inUse);

    expect(inUse.closed).toBe(true);
  });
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
    expect(await search('spare', true, 30_000)).toMatchObject({ leader: true, other: 1 });
  });
});
