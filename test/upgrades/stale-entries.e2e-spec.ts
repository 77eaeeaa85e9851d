/** Tests that a request which ends before the leader's last entry never confirms a former leader's entries. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { isDebian } from '../support/debian-library.js';
import { otherBuild } from '../support/other-build.js';
import { preamble } from '../../libs/dqlite/src/process/raft-workarounds/raft-messages.js';
import { timeLimit } from '../../libs/dqlite/src/time-limit.js';
import {
  leaderAmong,
  relayedVoters,
} from '../../libs/dqlite/test/faults/relayed-voters.fixture.js';

/** A database has at most one uncommitted write. */
const DATABASES = ['a', 'b', 'c', 'd', 'e', 'f'];
const EXACT = 1n << 15n;

/** Stops the leader with uncommitted entries, so that its log is longer than its successor's. */
async function depose() {
  const [former, ...others] = await relayedVoters(200);
  const writers = await Promise.all(DATABASES.map((name) => former.connect(name)));
  for (const writer of writers) await writer.exec('CREATE TABLE t (a)');
  for (const relay of former.links) relay.hold();
  await Promise.allSettled(writers.map((it) => it.exec("INSERT INTO t VALUES ('stale')")));
  await former.kill();
  for (const relay of former.links) relay.reset();
  const leader = await leaderAmong(others);
  await (await leader.connect('a')).exec("INSERT INTO t VALUES ('committed')");
  return { former, leader };
}

describe('a former leader with several uncommitted entries', () => {
  it.for(['the pinned engine', 'an unpatched libdqlite'])(
    'discards them on %s',
    async (build, { skip }) => {
      const staysPinned = build === 'the pinned engine';
      skip(!staysPinned && !isDebian);
      const library = staysPinned ? '' : await otherBuild();
      const { former, leader } = await depose();
      vi.stubEnv('MICROCLUSTER_LIBDQLITE', library);
      onTestFinished(() => void vi.unstubAllEnvs());

      former.process.resume();
      await expect.poll(() => former.leader()).toBe(leader.address);
      await (await leader.connect()).transfer(former.member.id);

      await leaderAmong([former]);
      const rows = [];
      for (const name of DATABASES) {
        rows.push(...(await (await former.connect(name)).query('SELECT a FROM t')).rows);
      }
      expect(rows).toEqual([['committed']]);
    },
  );

  it('ends the term if it changes to another build while the leader probes it', async () => {
    const { former, leader } = await depose();
    const term = await leader.term();
    const response = (rejected, stored, flags) =>
      Buffer.from(BigUint64Array.from([2n, 32n, term, rejected, stored, flags]).buffer);
    const stream = await leader.process.dialLocal(timeLimit(60_000));
    onTestFinished(() => void stream.destroy());

    // No real node restarts between two probes on demand, so these are its two responses.
    stream.write(preamble(former.member));
    stream.write(Buffer.concat([response(1_000n, 1_000n, EXACT), response(0n, 1_000n, 0n)]));

    await expect.poll(() => leader.term()).toBeGreaterThan(term);
  });
});
