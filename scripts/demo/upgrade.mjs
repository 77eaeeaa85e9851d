/** The demo's online upgrade and rollback, under load. */
import { writeWithFailover } from './failover-client.mjs';
import { findLeader } from './leader.mjs';
import { waitFor } from './wait.mjs';

const TIMEOUT_MS = 60_000;

/**
 * @param {import('./reporter.mjs').Reporter} reporter
 * @param {import('./member.mjs').Member[]} members running members that store at least one item
 */
export async function showUpgrade(reporter, members) {
  const writes = [];
  const finished = new AbortController();
  const create = (member, name) => member.overTls(members[0], 'POST', '/1.0/items', { name });
  const client = (async () => {
    for await (const write of writeWithFailover(members, create, finished.signal))
      writes.push(write);
  })();
  const nextWrite = (count = writes.length) =>
    waitFor('the cluster accepts a write', TIMEOUT_MS, async () => writes[count]);

  /** @returns the first item, as that release lists it */
  async function restartAs(member, release) {
    reporter.command(`kill ${member.pid}; ITEMS_RELEASE=${release} microd ...    # ${member.name}`);
    process.kill(member.pid);
    await member.exit();
    await nextWrite();
    await member.start({ ITEMS_RELEASE: release });
    return (await member.overSocket('GET', '/1.0/items'))[0];
  }

  try {
    await reporter.step(
      'Upgrade to a release with a new column, leader first, while a client writes',
      async () => {
        const leader = await findLeader(members, TIMEOUT_MS);
        for (const member of new Set([leader, ...members])) {
          const item = await restartAs(member, '2');
          reporter.verify(
            `${member.name} serves at once: ${JSON.stringify(item)}`,
            item.quantity === 1,
          );
        }
      },
    );
    await reporter.step('Roll one member back', async () => {
      const [member] = members;
      const item = await restartAs(member, '1');
      reporter.verify(
        `${member.name} serves the first release again: ${JSON.stringify(item)}`,
        !('quantity' in item),
      );
      await nextWrite();
      finished.abort();
      await client;
      const stored = new Set(
        (await member.overSocket('GET', '/1.0/items')).map(({ name }) => name),
      );
      reporter.verify(
        `all ${writes.length} acknowledged writes are stored`,
        writes.every(({ value }) => stored.has(value)),
      );
      const longest = Math.ceil(Math.max(...writes.map(({ pauseMs }) => pauseMs)));
      reporter.note(
        `longest pause of the client, which tries the next member after a failure: ${longest} ms`,
      );
    });
  } finally {
    finished.abort();
    await client;
  }
}
