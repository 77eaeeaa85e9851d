import { describe, expect, it } from 'vitest';
import type { LocalOperation } from '../history/local-reads.js';
import { failed, log, LOG, probe, read, unknown, write } from './local-reads.fixture.js';
import { checkLocalReads } from './local-reads.js';

const violationsOf = (history: LocalOperation[]): string[] =>
  checkLocalReads([LOG, ...history]).violations.map(({ what }) => what);
const BOUND = { maxStalenessMs: 100 };

describe('the checker of local reads', () => {
  it.each<[string, LocalOperation[]]>([
    ['every committed state', [0, 2, 4, 10].map((length) => read(0, length, length))],
    ["a read that misses another member's write", [write(1, 0, 1), read(0, 5000, 0)]],
    ['a read that misses a concurrent write', [write(0, 0, 1), read(0, 1, 0)]],
    ['an unknown write that appears late', [unknown(write(0, 0, 1)), read(0, 5, 0), read(0, 9, 2)]],
    ['failed and unknown writes without effect', [failed(write(0, 0, 8)), unknown(write(0, 0, 9))]],
    ['concurrent reads in either order', [read(0, 0, 4), read(0, 0.5, 2)]],
    ['a member that is behind another', [read(1, 0, 4), read(0, 5, 2)]],
    ['a read exactly at its bound', [write(1, 0, 1), read(0, 101, 0, BOUND)]],
    ['an aborted probe', [probe(0)]],
  ])('accepts %s', (_name, history) => {
    expect(violationsOf(history)).toEqual([]);
  });

  it.each<[string, LocalOperation]>([
    ['two snapshots', read(0, 0, 2, { slots: [0, 1, 1, 2, 2, 0, 0, 0] })],
    ['half a write', read(0, 0, 1, { slots: [0, 1, 0, 0, 0, 0, 0, 0] })],
    ['a commit that was replaced', read(0, 0, 2, { slots: [0, 9, 9, 0, 0, 0, 0, 0] })],
    ['a commit beyond the log', read(0, 0, 12, { slots: [4, 5, 5, 6, 6, 3, 3, 4] })],
    ['a checkpoint', probe(0, { snapshot: { length: 0, slots: [0, 1, 1, 0, 0, 0, 0, 0] } })],
  ])('rejects a read that has seen %s', (_name, operation) => {
    expect(violationsOf([operation])).toEqual([expect.stringContaining('one snapshot')]);
  });

  it.each<[string, LocalOperation[]]>([
    ['its member had acknowledged', [write(0, 0, 1), read(0, 2, 0)]],
    ['its member had acknowledged', [write(0, 0, 2), write(0, 0.5, 1), read(0, 2, 2)]],
    ['went backwards', [read(0, 0, 4, { source: 'leader' }), read(0, 2, 2)]],
    ['went backwards', [read(0, 2, 2, { source: 'leader' }), read(0, 0, 4)]],
    ['older than maxStalenessMs', [write(1, 0, 1), write(1, 50, 2), read(0, 101.1, 0, BOUND)]],
    ["'ok' has 0 entries", [write(0, 0, 9)]],
    ["'failed' has 2 entries", [failed(write(0, 0, 1))]],
    ["'unknown' has 1 entries", [unknown(write(0, 0, 1)), log([1])]],
    ["'ok' has 4 entries", [write(0, 0, 1), log([1, 1, 1, 1])]],
  ])('reports a violation: %s (%#)', (what, history) => {
    expect(violationsOf(history)).toEqual([expect.stringContaining(what)]);
  });

  it('counts the reads that have missed an acknowledged write', () => {
    const history = [write(1, 0, 1), read(0, 2, 0), read(0, 4, 2), LOG];
    expect(checkLocalReads(history).figures).toEqual({ 'stale reads': 1 });
  });

  it('is undecided without the final log', () => {
    expect(checkLocalReads([read(0, 0, 2)]).undecided).toHaveLength(1);
  });
});
