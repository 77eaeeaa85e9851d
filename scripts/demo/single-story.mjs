/** The demo with one member on the embedded engine, for machines without libdqlite. */
import { create, itemsOf, same, stop } from './cluster-story.mjs';

/**
 * @param {import('./narrator.mjs').Narrator} tell
 * @param {import('./member.mjs').Member} member not started
 * @param {{keep: boolean}} options
 */
export async function singleStory(tell, member, { keep }) {
  const names = [];

  await tell.step('Start a daemon and bootstrap a single-member cluster', async () => {
    await member.start();
    tell.command(`microctl init ${member.name} ${member.address} --bootstrap`);
    await member.control('init', member.name, member.address, '--bootstrap');
    const server = await member.overSocket('GET', '/core/1.0');
    tell.verify('its database is open', server.ready === true && server.name === member.name);
  });

  await tell.step('Create and list items', async () => {
    for (const name of ['anvil', 'bellows', 'crucible']) await create(member, name, names);
    const overSocket = await itemsOf(member.overSocket('GET', '/1.0/items'));
    tell.verify('they are listed over the socket', same(overSocket, names), overSocket);
    const overTls = await itemsOf(member.overTls(member, 'GET', '/1.0/items'));
    tell.verify('they are listed over mutual TLS', same(overTls, names), overTls);
    tell.command('microctl cluster list');
    tell.output(await member.control('cluster', 'list'));
  });

  await tell.step('Kill the daemon with SIGKILL and restart it', async () => {
    await member.killHard();
    await member.start();
    const items = await itemsOf(member.overSocket('GET', '/1.0/items'));
    tell.verify('every acknowledged item is present', same(items, names), items);
  });

  await tell.step('Try to add a second member, which needs dqlite', async () => {
    tell.command('microctl tokens add c2');
    const refusal = await member.control('tokens', 'add', 'c2').then(
      () => undefined,
      (error) => error.message,
    );
    tell.verify('the token request is rejected with a hint', refusal?.includes('dqlite'), refusal);
    tell.output(refusal ?? '');
  });

  if (keep) return;
  await tell.step('Shut the daemon down gracefully', () => stop(tell, member));
}
