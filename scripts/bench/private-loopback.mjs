/**
 * A network namespace with only a loopback interface. The kernel counts its connections and bytes, and can drop all of
 * its packets. Unix sockets in the file system are not affected, so clients outside still reach the daemons.
 */
import { readFileSync } from 'node:fs';
import { run, runOrThrow, tail } from '../../libs/engine/support/run.mjs';
import { startChild } from './remote-calls.mjs';

const NAMESPACE_PROCESS = new URL('namespace-process.mjs', import.meta.url);
const CHECK_TIMEOUT_MS = 10_000;
const DROP_PACKETS = ['tc', 'qdisc', 'add', 'dev', 'lo', 'root', 'blackhole'];
const DELIVER_PACKETS = ['tc', 'qdisc', 'delete', 'dev', 'lo', 'root'];

/** @returns {Promise<string | undefined>} the error that prevents this process from creating the network */
export async function findObstacle() {
  const options = { timeoutMs: CHECK_TIMEOUT_MS };
  const { code, output } = await run('unshare', ['--net', ...DROP_PACKETS], options);
  return code === 0 ? undefined : tail(output, 1);
}

export async function openPrivateLoopback() {
  const namespace = startChild(NAMESPACE_PROCESS, {}, { prefix: ['unshare', '--net'] });
  const prefix = ['nsenter', `--net=/proc/${namespace.pid}/ns/net`];
  const inside = (command) => runOrThrow(prefix[0], [...prefix.slice(1), ...command]);
  const statistics = (file) => readFileSync(`/proc/${namespace.pid}/net/${file}`, 'utf8');
  try {
    await namespace.started;
    await inside(['ip', 'link', 'set', 'lo', 'up']);
  } catch (error) {
    await namespace.close();
    throw error;
  }
  return {
    /** Runs the command that follows it in the namespace. */
    prefix,
    /** Drops all packets silently. No connection is reset. */
    partition: () => inside(DROP_PACKETS),
    heal: () => inside(DELIVER_PACKETS),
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
    close: () => namespace.close(),
  };
}
