/** Creates the members of the demo and of the screenshot. */
import { join } from 'node:path';
import { root } from '../setup.mjs';
import { Member } from './member.mjs';
import { freeAddresses } from './ports.mjs';

const HEARTBEAT = '1s';
/** Short, so that another member takes over a killed member's job within seconds. */
const JOB_TTL_MS = '3000';

/**
 * @param {string} directory receives the state directories and the logs
 * @param {{single: boolean, withConsole: boolean}} options `single` selects one member on the embedded engine instead
 *   of three. The console uses plain HTTP on the loopback interface, so a browser shows no certificate warning.
 * @returns {Promise<Member[]>} members that are not started yet
 */
export async function createMembers(directory, { single, withConsole }) {
  const count = single ? 1 : 3;
  const addresses = await freeAddresses(2 * count);
  return addresses.slice(0, count).map((address, at) => {
    const name = `c${at + 1}`;
    const consoleFlags = withConsole
      ? ['--console-address', `http://${addresses[count + at]}`]
      : [];
    return new Member({
      name,
      address,
      root,
      stateDir: join(directory, name),
      logFile: join(directory, `${name}.log`),
      arguments: ['--heartbeat', HEARTBEAT, '--services', ...consoleFlags],
      env: {
        ...process.env,
        MICROCLUSTER_ENGINE: single ? 'sqlite' : 'dqlite',
        DOCUMENTS_JOB_TTL_MS: JOB_TTL_MS,
        NO_COLOR: '1',
      },
    });
  });
}
