/** Daemons of the example application, and a client that reaches their databases through the TLS tunnel. */
import { join } from 'node:path';
import { tunnelAs } from '../demo/leader.mjs';
import { Member } from '../demo/member.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { processesOf } from '../demo/process-group.mjs';
import { waitFor } from '../demo/wait.mjs';
import { root } from '../setup.mjs';
import { clientOf } from './tcp-cluster.mjs';

const ROLES_TIMEOUT_MS = 60_000;

/**
 * @param {string} directory an existing directory
 * @param {{places?: {address: string, prefix?: readonly string[], env?: NodeJS.ProcessEnv}[], voters?: number,
 *   database?: string}} [layout] by default, three voters on loopback, and a database beside the daemon's
 * @returns an object with `client(poolSize)`, `pids`, `members` and `close()`
 */
export async function startDaemonCluster(directory, { places, voters = 3, database } = {}) {
  const addresses = places?.map(({ address }) => address) ?? (await freeAddresses(3));
  const members = addresses.map((address, at) => {
    const name = `b${at + 1}`;
    return new Member({
      name,
      address,
      root,
      stateDir: join(directory, name),
      logFile: join(directory, `${name}.log`),
      prefix: places?.[at].prefix,
      arguments: ['--voters', String(voters)],
      env: { ...process.env, MICROCLUSTER_ENGINE: 'dqlite', NO_COLOR: '1', ...places?.[at].env },
    });
  });
  const close = async () => {
    await Promise.all(members.map((member) => member.destroy()));
  };
  try {
    await Promise.all(members.map((member) => member.start()));
    await formCluster(members, voters);
    const dial = await tunnelAs(members[0]);
    return {
      client: (poolSize) => clientOf(addresses, dial, poolSize, database),
      get pids() {
        return members.flatMap(({ pid }) => processesOf(pid));
      },
      members,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Bootstraps the first of the running daemons, joins the others, and waits until enough are voters. */
export async function formCluster(members, voters = members.length < 3 ? 1 : 3) {
  const [first, ...joiners] = members;
  await first.control('init', first.name, first.address, '--bootstrap');
  for (const joiner of joiners) {
    const token = (await first.control('tokens', 'add', joiner.name)).trim();
    await joiner.join(token);
  }
  await waitFor(`${voters} members are voters`, ROLES_TIMEOUT_MS, async () => {
    const table = await first.overSocket('GET', '/core/1.0/cluster');
    return table.filter((row) => row.role === 'voter').length >= voters ? true : undefined;
  });
}
