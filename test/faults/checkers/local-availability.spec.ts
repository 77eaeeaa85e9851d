import { describe, expect, it } from 'vitest';
import type { LocalOperation } from '../history/local-reads.js';
import type { Layout } from '../layouts.js';
import { checkLocalAvailability } from './local-availability.js';
import { failed, LOG, probe, read, unknown, write } from './local-reads.fixture.js';

const OUTAGE = { began: 100, ended: 200 };
const THREE = { members: 3 };
const FINAL = [probe(0), probe(1), LOG];
const VALID = [read(0, 190), read(1, 190), ...FINAL];

const violationsOf = (history: LocalOperation[], layout: Layout = THREE): string[] =>
  checkLocalAvailability(history, [OUTAGE], layout).violations.map(({ what }) => what);

describe('the checker of local availability', () => {
  it.each<[string, LocalOperation]>([
    ['a third member that needs the leader', failed(read(2, 150))],
    ['a bounded read that fails without a quorum', failed(read(0, 150, 0, { maxStalenessMs: 10 }))],
    ['a failed read that began before the outage', failed(read(0, 99.5))],
    ['a write with an unknown outcome', unknown(write(0, 150, 1), '504 OUTCOME_UNKNOWN')],
    ['a read without a response', unknown(read(0, 0))],
    ['a spare', probe(2, { source: 'leader' })],
  ])('accepts %s', (_name, operation) => {
    expect(violationsOf([operation, ...VALID])).toEqual([]);
  });

  it.each<[string, LocalOperation[]]>([
    ['without a quorum', [failed(read(1, 120)), ...VALID]],
    ['without a quorum', [read(0, 190), read(1, 120), ...FINAL]],
    ['without a quorum', [read(0, 190), { ...read(1, 190), ended: 201 }, ...FINAL]],
    ['held up replication', [probe(2, { stall: 'timed out' }), ...VALID]],
    ['unexpected error', [unknown(read(0, 0), '500 CORRUPT malformed'), ...VALID]],
    ['their own copies', [read(0, 190), read(1, 190, 0, { source: 'unknown' }), ...FINAL]],
    [
      'their own copies',
      [read(0, 190), read(1, 190), probe(0), probe(1, { source: 'leader' }), LOG],
    ],
  ])('reports a violation: %s (%#)', (what, history) => {
    expect(violationsOf(history)).toEqual([expect.stringContaining(what)]);
  });

  it.each<[Layout, number, number]>([
    [{ members: 5 }, 2, 2],
    [{ members: 5, voters: 5 }, 3, 3],
    [{ members: 3, witness: 2 }, 1, 2],
    [{ members: 5, voters: 5, witness: 4 }, 2, 3],
  ])('requires of %j %i readers without a quorum, and %i copies', (layout, readers, copies) => {
    const hosts = (length: number): number[] => Array.from({ length }, (_, host) => host);
    const history = (reading: number, copying: number): LocalOperation[] => [
      ...hosts(reading).map((host) => read(host, 190)),
      ...hosts(copying).flatMap((host) => [read(host, 0), probe(host)]),
      LOG,
    ];
    expect(violationsOf(history(readers, copies), layout)).toEqual([]);
    expect(violationsOf(history(readers - 1, copies - 1), layout)).toEqual([
      `fewer than ${readers} members kept reading without a quorum`,
      `fewer than ${copies} members read from their own copies`,
    ]);
  });

  it('counts where reads were answered', () => {
    const history = [
      read(2, 0, 0, { source: 'leader' }),
      read(0, 0, 0, { holdMs: 1 }),
      failed(read(0, 0), '503 LOCAL_READ_ABORTED'),
      ...VALID,
    ];
    expect(checkLocalAvailability(history, [OUTAGE], THREE).figures).toEqual({
      'members read their copies': 2,
      'reads from a copy': 3,
      'from the leader': 1,
      'without a quorum': 2,
      'held open': 1,
      aborted: 1,
    });
  });

  it('is undecided about a run that never lost its quorum', () => {
    expect(checkLocalAvailability(VALID, [], THREE).undecided).toEqual(['reads without a quorum']);
  });
});
