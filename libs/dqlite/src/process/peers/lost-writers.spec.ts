/** test/faults/power-cut.e2e-spec.ts tests the real faults. */
import { expect, it } from 'vitest';
import type { TcpInfo } from '../../native/tcp-info.js';
import { isHostLost } from './lost-writers.js';

const SILENT: TcpInfo = {
  unacknowledged: 0,
  retransmits: 0,
  probes: 0,
  backoff: 0,
  sinceDataMs: 4_000,
  sinceAcknowledgmentMs: 4_000,
  roundTripMs: 100,
};

it.each<[string, boolean, Partial<TcpInfo>[]]>([
  ['ignores probes', true, [{ probes: 3 }, {}]],
  ['ignores retransmissions', true, [{ retransmits: 3 }]],
  ['was hardly probed', false, [{ probes: 2 }]],
  ['acknowledges on another connection', false, [{ probes: 9 }, { sinceAcknowledgmentMs: 3_900 }]],
  ['sends on another connection', false, [{ retransmits: 4 }, { sinceDataMs: 100 }]],
  ['is behind a long queue', false, [{ probes: 9, roundTripMs: 1_000 }]],
  ['has no TCP connection', false, []],
])('counts a host that %s as lost: %s', (_, isLost, connections) => {
  expect(isHostLost(connections.map((info) => ({ ...SILENT, ...info })))).toBe(isLost);
});
