/** Forms a cluster of three, fills it, and stops it. It uses only requests that every release serves. */
import { waitFor } from '../demo/wait.mjs';

const TIMEOUT_MS = 60_000;

/** No other test uses these loopback addresses, so the test can open copies at them. */
export const CLUSTER_ADDRESSES = {
  c1: '127.87.65.4:18443',
  c2: '127.87.65.5:18443',
  c3: '127.87.65.6:18443',
};

/**
 * Each member stores an item with its name, and with the services also a document. The item `last` is written after
 * `c3` has stopped, so the members' logs differ.
 *
 * @param {readonly import('../demo/member.mjs').Member[]} members
 */
export async function recordCluster(members, hasServices) {
  const [c1, c2, c3] = members;
  for (const member of members) {
    await member.start();
    const { name, address } = member;
    const token =
      member === c1 ? '' : await c1.overSocket('POST', '/core/control/tokens', { name });
    const request = { bootstrap: member === c1, join_token: token, name, address, config: {} };
    await member.overSocket('POST', '/core/control', request, TIMEOUT_MS);
  }
  await waitFor('three voters', TIMEOUT_MS, async () => {
    const rows = await c1.overSocket('GET', '/core/1.0/cluster');
    return rows.every(({ role }) => role === 'voter') ? true : undefined;
  });
  for (const member of members) {
    await member.overSocket('POST', '/1.0/items', { name: member.name });
    const path = `/1.0/documents/files/${member.name}.txt`;
    if (hasServices) await member.overSocket('PUT', path, Buffer.from('one two three'));
  }
  await c3.stop();
  await c1.overSocket('POST', '/1.0/items', { name: 'last' });
  await c2.stop();
  await c1.stop();
}
