/** Ten members join at once. That is too many processes to run alongside other tests. */
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { expectRecords } from './records.js';
import { lostVotes, VoterSamples } from './voter-samples.js';

const TIMEOUT_MS = 300_000;

it(
  'ten concurrent joins all succeed, and the number of voters never drops',
  { timeout: 3 * TIMEOUT_MS },
  async () => {
    await using cluster = await DaemonCluster.prepare(10, {
      heartbeat: '5s',
      // Use the default latency: ten members on one machine are too slow for a shorter election timeout.
      env: { MICROCLUSTER_NETWORK_LATENCY: '200ms' },
    });
    const { members } = cluster;
    const [first, ...joiners] = members;
    if (!first) throw new Error('there are ten members');
    await Promise.all(members.map((member) => member.start()));
    await first.bootstrap();
    const tokens: string[] = [];
    for (const { name } of joiners) {
      tokens.push((await first.control('tokens', 'add', name)).trim());
    }
    await using sampling = new VoterSamples(first);
    const results = await Promise.all(
      joiners.map((joiner, at) => joiner.tryJoin(tokens[at] ?? '')),
    );
    expect(results.map(({ err }) => err)).toEqual(joiners.map(() => ''));
    await eventually('all to agree', TIMEOUT_MS, () =>
      expectRecords(
        members,
        members.map(({ name }) => name),
      ),
    );
    await cluster.until(
      'three voters',
      (rows) => rows.filter(({ role }) => role === 'voter').length === 3,
    );
    const samples = await sampling.end();
    const sizes = new Set(samples.map(({ size }) => size));
    expect(sizes.size, 'distinct cluster sizes in the samples').toBeGreaterThan(3);
    expect(lostVotes(samples)).toEqual([]);
    // While the voter role moves, two members briefly have it.
    expect(samples.at(-1)?.voters).toBeGreaterThanOrEqual(3);
  },
);
