/**
 * Kills a member with SIGKILL repeatedly during writes. It must restart with every acknowledged write.
 *
 * `KILLS=100 npm test -- test/kill` runs the long form.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { Writer, lostWrites } from '../support/writer.js';

const KILLS = Number(process.env['KILLS'] ?? 4);
/** `test/tour` covers a single kill of the leader. */
const LEADER_KILLS = Math.ceil(KILLS / 4);
/** About how long a restarted member needs to rejoin its cluster. */
const START_MS = 3_000;
const MS_PER_KILL = 60_000;
const TIMEOUT_MS = 120_000;

describe(`a member killed ${KILLS} times`, () => {
  let cluster: DaemonCluster;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(3);
    await cluster.settled();
  });
  afterAll(() => cluster.close());

  it(
    'restarts with every acknowledged write',
    async () => {
      const [first, victim, other] = [cluster.member(1), cluster.member(2), cluster.member(3)];
      const writers = [new Writer(first, 'first'), new Writer(victim, 'victim')];
      const acknowledged = () => writers.flatMap((writer) => writer.acknowledged);
      try {
        for (let kill = 1; kill <= KILLS; kill += 1) {
          await Promise.all(writers.map((writer) => writer.progress(3)));
          await victim.kill();
          await victim.start();
          expect({ kill, lost: await lostWrites(victim, acknowledged()) }).toEqual({
            kill,
            lost: [],
          });
        }
        await Promise.all(writers.map((writer) => writer.progress(3)));
      } finally {
        await Promise.all(writers.map((writer) => writer.stop()));
      }

      // Check the member's own copy, not only its reads from the leader: the quorum now depends on it.
      await cluster.settled();
      await other.kill();
      await eventually('the two that are left to accept a write', TIMEOUT_MS, async () => {
        const response = await victim.request('POST', '/1.0/items', { name: 'alone' });
        if (response.status !== 200) throw new Error(response.error);
      });
      expect(await lostWrites(victim, acknowledged())).toEqual([]);
      await other.start();
    },
    KILLS * MS_PER_KILL,
  );

  it(
    'restarts when it was the leader and is killed again while it truncates its uncommitted entries',
    async () => {
      for (let kill = 1; kill <= LEADER_KILLS; kill += 1) {
        await cluster.settled();
        const leader = await cluster.leader();
        const survivor = cluster.members.find((member) => member !== leader);
        if (!survivor) throw new Error('there is no survivor');
        const writer = new Writer(survivor, `leader-${kill}`);
        try {
          await writer.progress(3);
          await leader.kill();
          await writer.progress(3);
          leader.spawn();
          // Kill it at a random point of its startup.
          await sleep(Math.random() * START_MS);
          await leader.kill();
          await leader.start();
        } finally {
          await writer.stop();
        }
        for (const member of [leader, survivor]) {
          const lost = await lostWrites(member, writer.acknowledged);
          expect({ kill, member: member.name, lost }).toEqual({
            kill,
            member: member.name,
            lost: [],
          });
        }
      }
    },
    KILLS * MS_PER_KILL,
  );
});
