/** `microctl restore` on a cluster that lacks a member of the backup. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';

it('restores on one spare machine, and names the deleted rows even with --yes', async () => {
  await using lost = await DaemonCluster.form(2);
  const file = join(lost.directory, 'two.mcb');
  await lost.member(1).control(
    'sql',
    `CREATE TABLE nics (name PRIMARY KEY, member NOT NULL REFERENCES core_cluster_members);
     INSERT INTO nics SELECT 'of-' || name, id FROM core_cluster_members`,
  );
  await lost.member(1).control('backup', file);
  await using cluster = await DaemonCluster.form(1, { engine: 'sqlite' });
  const spare = cluster.member(1);

  const { code, err } = await spare.tryControl('restore', file, '--yes');

  expect(code, err).toBe(0);
  expect(err.match(/Member .*/g)).toEqual([`Member "c2": delete 1 row of "nics" (name='of-c2')`]);
  expect(await spare.log()).toContain('of-c2');
  expect(await spare.control('sql', "SELECT group_concat(name) || '.' FROM nics")).toContain(
    'of-c1.',
  );
});
