/** The three-member demo: bootstrap, joins, replication, jobs, failover, restart, upgrade and shutdown. */
import { isDeepStrictEqual as same } from 'node:util';
import { callAfterInit, callBeforeInit } from './core-api.mjs';
import { findLeader } from './leader.mjs';
import { seconds } from './reporter.mjs';
import { pauseSchedule, showRecovery, showUpload, startSlowJob } from './services.mjs';
import { showUpgrade } from './upgrade.mjs';
import { waitFor } from './wait.mjs';

const ELECTION_TIMEOUT_MS = 60_000;
const ROLES_TIMEOUT_MS = 60_000;

/**
 * @param {import('./reporter.mjs').Narrator} tell
 * @param {import('./member.mjs').Member[]} members three members that are not started yet
 * @param {{keep: boolean}} options `keep` skips the steps that shut members down
 */
export async function clusterDemo(reporter, members, { keep }) {
  const [first, ...joiners] = members;

  await reporter.step('Start three daemons, each with its own state directory', async () => {
    await Promise.all(members.map((member) => member.start()));
    for (const { name, stateDir } of members) {
      reporter.command(`microd --state-dir ${stateDir} --services    # becomes ${name}`);
    }
    const servers = await Promise.all(members.map((m) => m.overSocket('GET', '/core/1.0')));
    reporter.verify(
      'each responds on its control socket, and none is initialized',
      servers.every((server) => server.ready === false),
    );
    await callBeforeInit(reporter, first);
  });

  await reporter.step(`Bootstrap a cluster on ${first.name}`, () => bootstrap(reporter, first));

  await reporter.step('Join the other two with single-use tokens', async () => {
    for (const joiner of joiners) {
      reporter.command(`microctl tokens add ${joiner.name}    # on ${first.name}`);
      const token = (await first.control('tokens', 'add', joiner.name)).trim();
      reporter.command(`microctl init ${joiner.name} ${joiner.address}    # prompts for the token`);
      await joiner.join(token);
      const left = await first.overSocket('GET', '/core/control/tokens');
      reporter.verify(
        `${joiner.name} has joined, and its token is spent`,
        (left ?? []).length === 0,
      );
    }
    await callAfterInit(reporter, first, joiners[0]);
  });

  const names = [];
  await reporter.step('Create items on one member, and read them on the others', async () => {
    for (const name of ['anvil', 'bellows', 'crucible']) {
      await create(first, name, names);
    }
    reporter.note(`created on ${first.name}: ${names.join(', ')}`);
    for (const member of members) {
      const overSocket = await itemsOf(member.overSocket('GET', '/1.0/items'));
      reporter.verify(
        `${member.name} lists them over its socket`,
        same(overSocket, names),
        overSocket,
      );
      const overTls = await itemsOf(member.overTls(first, 'GET', '/1.0/items'));
      reporter.verify(`${member.name} lists them over mutual TLS`, same(overTls, names), overTls);
    }
  });

  await reporter.step('List the members', async () => {
    await waitForTable(first, members, (m) => m.status === 'ONLINE' && m.role === 'voter');
    reporter.command('microctl cluster list');
    reporter.output(await first.control('cluster', 'list'));
    reporter.verify('all three are online voters', true);
  });

  await showUpload(reporter, first, joiners[0]);

  const job = await startSlowJob(reporter, 'Start a slow job on the leader', () =>
    findLeader(members, ELECTION_TIMEOUT_MS),
  );
  const leader = job.member;
  const survivors = members.filter((member) => member !== leader);
  await reporter.step(`Kill the leader, ${leader.name}, with SIGKILL`, async () => {
    reporter.command(`kill -KILL ${leader.pid}`);
    const died = performance.now();
    await leader.kill();
    reporter.verify('its daemon and its database process have exited', true);
    await waitFor('the survivors accept a write', ELECTION_TIMEOUT_MS, () =>
      create(survivors[0], 'dies', names),
    );
    const next = await findLeader(survivors, ELECTION_TIMEOUT_MS);
    reporter.verify(
      `the survivors elected ${next.name} and accepted a write after ${seconds(performance.now() - died)}`,
      next !== leader,
    );
    await create(survivors[1], 'embers', names);
    for (const member of survivors) {
      const items = await itemsOf(member.overSocket('GET', '/1.0/items'));
      reporter.verify(`${member.name} has every acknowledged item`, holdsAll(items, names), items);
    }
  });

  await showRecovery(reporter, job, survivors);

  await reporter.step('List the members again', async () => {
    await waitForTable(survivors[0], [leader], (m) => m.status === 'UNREACHABLE');
    reporter.command('microctl cluster list --format compact');
    reporter.output(
      withoutFingerprints(await survivors[0].control('cluster', 'list', '-f', 'compact')),
    );
    reporter.verify(`${leader.name} is shown as unreachable`, true);
  });

  await reporter.step(`Restart ${leader.name}`, async () => {
    await leader.start();
    await waitForTable(survivors[0], members, (m) => m.status === 'ONLINE' && m.role === 'voter');
    const items = await itemsOf(leader.overSocket('GET', '/1.0/items'));
    reporter.verify(
      'it lists the items that were written while it was offline',
      holdsAll(items, names),
      items,
    );
  });

  if (keep) return;

  await showUpgrade(reporter, members);

  await reporter.step('Shut down all members gracefully', async () => {
    await pauseSchedule(reporter, first);
    for (const member of members) await stop(reporter, member);
  });
}

export async function bootstrap(reporter, member) {
  reporter.command(`microctl init ${member.name} ${member.address} --bootstrap`);
  await member.control('init', member.name, member.address, '--bootstrap');
  const server = await member.overSocket('GET', '/core/1.0');
  reporter.verify('its database is open', server.ready === true && server.name === member.name);
}

/** Shuts a member down with `microctl`, and checks that all its processes exit. */
export async function stop(reporter, member) {
  reporter.command(`microctl shutdown    # on ${member.name}`);
  await member.control('shutdown');
  const { code, signal } = await member.exit();
  reporter.verify(`${member.name} exited with code 0`, code === 0, signal ?? code);
  await member.gone();
}

/** Creates an item and records it as acknowledged. */
export async function create(member, name, acknowledged) {
  const item = await member.overSocket('POST', '/1.0/items', { name });
  acknowledged.push(item.name);
  return item;
}

/** The item names in a response, in order. */
export async function itemsOf(response) {
  return (await response).map((item) => item.name);
}

/**
 * Whether `items` contains all of `names`. A request that failed during an election may still have committed, so there
 * can be more items than acknowledged ones.
 */
function holdsAll(items, names) {
  return names.every((name) => items.includes(name));
}

/** Waits until the row of each of `members` in the member table satisfies the predicate. */
async function waitForTable(via, members, holds) {
  const names = members.map((member) => member.name).join(', ');
  await waitFor(
    `the member table of ${via.name} shows the expected state of ${names}`,
    ROLES_TIMEOUT_MS,
    async () => {
      const table = await via.overSocket('GET', '/core/1.0/cluster');
      const shown = members.map((member) => table.find((row) => row.name === member.name));
      if (shown.every((row) => row && holds(row))) return true;
      throw new Error(`it shows ${table.map((r) => `${r.name} ${r.role} ${r.status}`).join(', ')}`);
    },
  );
}

/** Removes the fingerprint column, which makes the table wider than most terminals. */
function withoutFingerprints(table) {
  return table.replaceAll(/ {2}[0-9a-f]{64}/g, '').replace(/ {2}FINGERPRINT */, '  ');
}
