/** Repeats service tests on three members that follow the rules of a large cluster (libs/dqlite/src/DESIGN.md). */
import { describe, expect, it, vi } from 'vitest';

// The variable is read when the packages are loaded, so this file imports them dynamically.
vi.stubEnv('MICROCLUSTER_TEST_SIZE_THRESHOLD', '1');

it('treats three members as a large cluster', async () => {
  const { excessContenders, isCollector } = await import('@microcluster/nest/timers');
  expect(excessContenders(3)).toBe(2);
  expect(isCollector({ position: 2, members: 3, isReady: true, silentIntervals: 0 })).toBe(false);
});

describe('failover', async () => void (await import('./failover.integration.spec.js')));
describe('adapters', async () => void (await import('./adapters.integration.spec.js')));
