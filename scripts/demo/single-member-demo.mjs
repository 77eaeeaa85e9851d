/** The demo with one member on the embedded engine, for machines without libdqlite. */
import { isDeepStrictEqual as same } from 'node:util';
import { bootstrap, create, itemsOf, stop } from './cluster-demo.mjs';
import { callAfterInit, callBeforeInit } from './core-api.mjs';
import { showRecovery, showUpload, startSlowJob } from './services.mjs';

/**
 * @param {import('./reporter.mjs').Narrator} tell
 * @param {import('./member.mjs').Member} member not started
 * @param {{keep: boolean}} options
 */
export async function singleMemberDemo(reporter, member, { keep }) {
  const names = [];

  await reporter.step('Start a daemon and bootstrap a single-member cluster', async () => {
    await member.start();
    await callBeforeInit(reporter, member);
    await bootstrap(reporter, member);
    await callAfterInit(reporter, member, member);
  });

  await reporter.step('Create and list items', async () => {
    for (const name of ['anvil', 'bellows', 'crucible']) await create(member, name, names);
    const overSocket = await itemsOf(member.overSocket('GET', '/1.0/items'));
    reporter.verify('they are listed over the socket', same(overSocket, names), overSocket);
    const overTls = await itemsOf(member.overTls(member, 'GET', '/1.0/items'));
    reporter.verify('they are listed over mutual TLS', same(overTls, names), overTls);
    reporter.command('microctl cluster list');
    reporter.output(await member.control('cluster', 'list'));
  });

  await showUpload(reporter, member, member);
  const job = await startSlowJob(reporter, 'Start a slow job', async () => member);

  await reporter.step('Kill the daemon with SIGKILL and restart it', async () => {
    await member.kill();
    await member.start();
    const items = await itemsOf(member.overSocket('GET', '/1.0/items'));
    reporter.verify('every acknowledged item is present', same(items, names), items);
  });

  await showRecovery(reporter, job, [member]);

  await reporter.step('Try to add a second member, which needs dqlite', async () => {
    reporter.command('microctl tokens add c2');
    const rejection = await member.control('tokens', 'add', 'c2').then(
      () => undefined,
      (error) => error.message,
    );
    reporter.verify(
      'the token request is rejected with a hint',
      rejection?.includes('dqlite'),
      rejection,
    );
    reporter.output(rejection ?? '');
  });

  if (keep) return;
  await reporter.step('Shut the daemon down gracefully', () => stop(reporter, member));
}
