import { expect, it, onTestFinished } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import { response } from '../../wire/server-side.fixture.js';
import { Deadline } from '../deadline.js';
import { scriptedServer } from '../scripted-server.fixture.js';
import { LeaderSearch } from './leader-search.js';
import type { Candidate } from './poll-schedule.js';

const NO_LEADER = response.server(0n, '');
const patient = (signal?: AbortSignal) => new Deadline({ deadlineMs: 30_000, signal });

function searchAmong(servers: readonly Candidate[]) {
  const dials: string[] = [];
  const search = new LeaderSearch({
    servers: () => servers,
    maxBackoffMs: 5,
    dial: (address, signal) => {
      dials.push(address);
      return dialTcp(address, signal);
    },
  });
  onTestFinished(() => search.close());
  return { search, dials };
}

it('polls a server over one connection, however many callers wait and however long', async () => {
  await using voter = await scriptedServer((_type, count) =>
    count < 10 ? NO_LEADER : response.server(1n, voter.address),
  );
  const { search, dials } = searchAmong([{ address: voter.address, role: 'voter' }]);

  const found = await Promise.all(Array.from({ length: 100 }, () => search.address(patient())));

  expect(new Set(found)).toEqual(new Set([voter.address]));
  expect(dials).toHaveLength(1);
  expect(voter.requests()).toBe(10);
});

it('gives each caller its own connection, and opens one at a time', async () => {
  await using leader = await scriptedServer(() => response.server(1n, leader.address));
  const { search, dials } = searchAmong([{ address: leader.address, role: 'voter' }]);

  const dialsUntilConnected = [];
  const connect = () =>
    search.connect(patient()).finally(() => dialsUntilConnected.push(dials.length));
  const connections = await Promise.all([1, 2, 3, 4].map(connect));

  expect(new Set(connections).size).toBe(4);
  // The next dial may begin before the caller learns of its connection.
  expect(dialsUntilConnected.filter((count, at) => count > at + 2)).toEqual([]);
  expect(dialsUntilConnected.at(-1)).toBe(4);
  for (const connection of connections) connection.close();
});

it('continues for the other callers when one times out or is aborted', async () => {
  let isElected = false;
  await using voter = await scriptedServer(() =>
    isElected ? response.server(1n, voter.address) : NO_LEADER,
  );
  const { search } = searchAmong([{ address: voter.address, role: 'voter' }]);
  const abort = new AbortController();
  const aborted = search.address(patient(abort.signal));
  const hurried = search.address(new Deadline({ deadlineMs: 50 }));
  const waiting = search.address(patient());

  await expect(hurried).rejects.toMatchObject({ code: 'NO_LEADER' });
  abort.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
  isElected = true;

  expect(await waiting).toBe(voter.address);
});

it('fails a queued call fast only by a round that began after the call', async () => {
  let isElected = false;
  await using voter = await scriptedServer(() =>
    isElected ? response.server(1n, voter.address) : NO_LEADER,
  );
  const { search } = searchAmong([{ address: voter.address, role: 'voter' }]);
  const since = performance.now();
  await expect(search.address(new Deadline({ deadlineMs: 1_200 }))).rejects.toThrow('no leader');
  isElected = true;
  const call = (calledAt: number) =>
    search.connect(new Deadline({ deadlineMs: 800 }), { since, calledAt });

  await expect(call(since)).rejects.toMatchObject({ code: 'NO_LEADER' });
  const connection = await call(performance.now());

  expect(connection.address).toBe(voter.address);
  connection.close();
});

it('dials and names only a few of fifty members, the voters first', async () => {
  const servers = Array.from({ length: 50 }, (_, at): Candidate => ({
    address: `no address ${at}`,
    role: at >= 47 ? 'voter' : 'spare',
  }));
  const { search, dials } = searchAmong(servers);

  await expect(search.address(new Deadline({ deadlineMs: 300 }))).rejects.toThrow(
    'among no address 47, no address 48, no address 49, no address 0, no address 1 and 45 more',
  );

  expect(dials).toHaveLength(6);
});
