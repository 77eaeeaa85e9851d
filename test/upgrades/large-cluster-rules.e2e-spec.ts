/** Repeats upgrade tests on three members that follow the rules of a large cluster (libs/dqlite/src/DESIGN.md). */
import { describe, vi } from 'vitest';

vi.stubEnv('MICROCLUSTER_TEST_SIZE_THRESHOLD', '1');

describe('a rolling upgrade', async () => void (await import('../tour/upgrade.e2e-spec.js')));
describe('edge cases', async () => void (await import('./upgrades.e2e-spec.js')));
