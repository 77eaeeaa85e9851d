/** Forms a cluster of processes that serve calls. */
import { join } from 'node:path';
import { Member } from '../demo/member.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { root } from '../setup.mjs';
import { formCluster } from './daemon-cluster.mjs';
import { startChild } from './remote-calls.mjs';

/**
 * @param {string} directory an existing directory
 * @param {URL} program gets `stateDir` and its settings
 * @param {(at: number) => object} settingsOf
 * @param {{size?: number}} [options] the number of members
 * @returns {Promise<{members: Member[], children: ReturnType<typeof startChild>[], close: () => Promise<void>}>}
 */
export async function startChildCluster(directory, program, settingsOf, { size = 3 } = {}) {
  const members = (await freeAddresses(size)).map((address, at) => {
    const name = `m${at + 1}`;
    return new Member({ name, address, root, stateDir: join(directory, name), env: process.env });
  });
  const env = { MICROCLUSTER_ENGINE: 'dqlite' };
  const children = members.map(({ stateDir }, at) =>
    startChild(program, { stateDir, ...settingsOf(at) }, { env }),
  );
  const close = async () => {
    await Promise.all(children.map((child) => child.close()));
  };
  try {
    await Promise.all(children.map(({ started }) => started));
    await formCluster(members);
    return { members, children, close };
  } catch (error) {
    await close();
    throw error;
  }
}
