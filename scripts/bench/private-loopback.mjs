/**
 * A network namespace with only a loopback interface. The kernel counts its connections and bytes, and can drop all of
 * its packets. Unix sockets in the file system are not affected, so clients outside still reach the daemons.
 */
import { readFileSync } from 'node:fs';
import { createNamespace, findObstacle, run } from '../namespaces.mjs';

const DROP_PACKETS = ['tc', 'qdisc', 'add', 'dev', 'lo', 'root', 'blackhole'];
const DELIVER_PACKETS = ['tc', 'qdisc', 'delete', 'dev', 'lo', 'root'];

/** @returns {string | undefined} the error that prevents this process from creating the network */
export function findLoopbackObstacle() {
  return findObstacle(...DROP_PACKETS);
}

export async function openPrivateLoopback() {
  const { pid, prefix, close } = await createNamespace();
  const statistics = (file) => readFileSync(`/proc/${pid}/net/${file}`, 'utf8');
  return {
    /** Runs the command that follows it in the namespace. */
    prefix,
    /** Drops all packets silently. No connection is reset. */
    partition: () => run([...prefix, ...DROP_PACKETS]),
    heal: () => run([...prefix, ...DELIVER_PACKETS]),
    /** The number of TCP connections that were attempted so far, including those that failed. */
    get connections() {
      const [names, values] = statistics('snmp')
        .match(/^Tcp:.*/gm)
        .map((line) => line.split(' '));
      return Number(values[names.indexOf('ActiveOpens')]);
    },
    /** The number of bytes that were delivered so far, including the headers of the packets. */
    get bytes() {
      return Number(/^\s*lo:\s*(\d+)/m.exec(statistics('dev'))[1]);
    },
    close,
  };
}
