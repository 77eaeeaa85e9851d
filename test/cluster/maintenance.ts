/** One compaction, one self-repair and one witness. `test/disk` and `test/membership` have the other cases. */
import { beforeAll, describe, expect, it } from 'vitest';
import { CLOSED, fileIn, flipBit } from '../../libs/dqlite/test/disk/damage.fixture.js';
import { addBallast, MIB, sql, storedBytes, WAIT } from '../disk/ballast.js';
import { databaseOf, expectEqualCopies, nodeOf, untilHealthy, write } from '../disk/members.js';
import type { DaemonCluster } from '../support/cluster.js';
import { lostWrites } from '../support/writer.js';

/** Expects `c3` to be stopped, and leaves it a witness. */
export function describeMaintenance(given: () => DaemonCluster): void {
  describe('maintenance', () => {
    beforeAll(async () => {
      await given().member(3).start();
    });

    it('a member repairs its damaged log', async () => {
      const { members } = given();
      const [c1, c2] = members;
      await untilHealthy(members);
      const node = await nodeOf(c2);
      const written = await write(c1, 'repaired', 5);
      await c2.stop();
      flipBit(fileIn(databaseOf(c2), CLOSED));

      await c2.start();
      await untilHealthy(members);

      expect(await nodeOf(c2)).not.toBe(node);
      await expectEqualCopies(c1);
      expect(await lostWrites(c2, written)).toEqual([]);
    });

    it('a compaction releases the space of deleted rows on every member', async () => {
      const { members } = given();
      const [c1, c2] = members;
      const written = await write(c1, 'compacted', 5);
      await addBallast(c1, 8);
      await sql(c1, 'DROP TABLE ballast');
      await expect.poll(() => Math.min(...members.map(storedBytes)), WAIT).toBeGreaterThan(4 * MIB);

      expect(await c2.control('database', 'compact')).toMatch(/^Compacted the database from 8/);

      await expect.poll(() => Math.max(...members.map(storedBytes)), WAIT).toBeLessThan(4 * MIB);
      expect(await lostWrites(c2, written)).toEqual([]);
    });

    it('a witness rejects requests to the application, but keeps the quorum', async () => {
      const { members } = given();
      const [c1, c2, witness] = members;
      await witness.stop();
      witness.nextEnvironment['MICROCLUSTER_WITNESS'] = '1';
      await witness.start();
      await untilHealthy(members);

      const { error } = await c2.request('POST', `/1.0/extended?target=${witness.name}`, {});
      await c1.destroy();
      const written = await write(c2, 'witnessed', 5);
      await c1.start();
      await untilHealthy(members);

      expect(error).toContain('This member is a witness');
      expect(await lostWrites(c1, written)).toEqual([]);
    });
  });
}
