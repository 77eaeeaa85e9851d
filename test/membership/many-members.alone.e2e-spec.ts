/** Counts the connections that ten members open, which does not depend on the machine's speed. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findLoopbackObstacle } from '../../scripts/bench/private-loopback.mjs';
import { SizedCluster } from '../../scripts/bench/sized-cluster.mjs';
import { raftTerm } from '../support/raft-term.js';

const MEMBERS = 10;
const TIMEOUT_MS = 600_000;
/** Long enough for the members to lose their leader and their connections. */
const PARTITION_MS = 12_000;

describe.skipIf(findLoopbackObstacle() !== undefined)(
  'ten members',
  { timeout: TIMEOUT_MS },
  () => {
    let directory: string;
    let cluster: SizedCluster;

    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'microcluster-test-'));
      cluster = await SizedCluster.open(directory, MEMBERS);
      await cluster.form();
    }, TIMEOUT_MS);

    afterAll(async () => {
      await cluster?.close();
      await rm(directory, { recursive: true, force: true, maxRetries: 5 });
    }, TIMEOUT_MS);

    it('open at most 20 connections each after the leader is killed', async () => {
      expect((await cluster.killLeader()).connections).toBeLessThanOrEqual(20 * MEMBERS);
    });

    it('open at most 20 connections each for each election after a partition with waiting writes', async () => {
      const term = () => Math.max(...cluster.members.map((it) => Number(raftTerm(it.stateDir))));
      const before = term();

      const { connections } = await cluster.partition(PARTITION_MS);

      // After a split vote, the members search for a leader until the next election.
      const elections = Math.max(1, term() - before);
      expect(connections).toBeLessThanOrEqual(20 * MEMBERS * elections);
    });

    it('open at most 80 connections each when all start at once', async () => {
      expect((await cluster.restartAll()).connections).toBeLessThanOrEqual(80 * MEMBERS);
    });

    it('log no warning about listeners', () => {
      for (const member of cluster.members)
        expect(member.log(Infinity)).not.toContain('MaxListeners');
    });
  },
);
