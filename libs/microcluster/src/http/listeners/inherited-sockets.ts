/** Socket activation: listening sockets that a service manager has opened for this process. See sd_listen_fds(3). */
import {
  duplicateDescriptor,
  inspectListener,
  setCloseOnExec,
} from '@microcluster/dqlite/internal';
import type { EventLogger } from '../../errors/log-events.js';

/** The first inherited file descriptor. */
const FIRST_DESCRIPTOR = 3;
const VARIABLES = ['LISTEN_PID', 'LISTEN_FDS', 'LISTEN_FDNAMES'];

/** One inherited listening socket. */
export interface InheritedSocket {
  /** The `FileDescriptorName=` of the socket unit, which defaults to the unit's name. */
  readonly name: string;
  /** `ip:port`, or the path of a Unix socket. */
  readonly address: string;
  readonly descriptor: number;
}

/**
 * The inherited sockets stay open for the life of the process. Each listener gets a duplicate descriptor. It can
 * therefore close and reopen, for example on a reset, although the service manager holds the address.
 */
export class InheritedSockets {
  constructor(
    private readonly sockets: readonly InheritedSocket[],
    private readonly logger: Pick<EventLogger, 'warn'>,
  ) {}

  /** Whether the address of any inherited socket matches. */
  has(matches: (address: string) => boolean): boolean {
    return this.sockets.some(({ address }) => matches(address));
  }

  /**
   * Returns a descriptor for a listener, which the caller must close. Among the sockets with a matching address, it
   * prefers the socket with the listener's name.
   *
   * @param name `control`, `core`, `pre-init`, `metrics`, `management` or the name of an additional server
   * @param matches whether a bound address is the listener's address
   * @returns `undefined` if no socket matches. A socket with this name but a different address is then logged.
   */
  descriptorFor(name: string, matches: (address: string) => boolean): number | undefined {
    const bound = this.sockets.filter(({ address }) => matches(address));
    const found = bound.find((socket) => socket.name === name) ?? bound[0];
    if (found !== undefined) return duplicateDescriptor(found.descriptor);
    for (const { address } of this.sockets.filter((socket) => socket.name === name)) {
      this.logger.warn({ event: 'inherited-socket-unused', listener: name, address });
    }
    return undefined;
  }
}

/**
 * Takes over the sockets that the environment variables describe. It removes the variables, so that child processes do
 * not claim the sockets too.
 */
export function inheritSockets(
  logger: Pick<EventLogger, 'log' | 'warn'>,
  environment: NodeJS.ProcessEnv = process.env,
  pid: number = process.pid,
): InheritedSockets {
  const { LISTEN_PID, LISTEN_FDS, LISTEN_FDNAMES = '' } = environment;
  if (Number(LISTEN_PID) !== pid) return new InheritedSockets([], logger);
  for (const name of VARIABLES) delete environment[name];
  const names = LISTEN_FDNAMES.split(':');
  const count = /^\d{1,4}$/.test(LISTEN_FDS ?? '') ? Number(LISTEN_FDS) : 0;
  const sockets: InheritedSocket[] = [];
  for (let at = 0; at < count; at += 1) {
    const descriptor = FIRST_DESCRIPTOR + at;
    const name = names[at] ?? '';
    const address = inspectListener(descriptor);
    if (address === undefined) {
      logger.warn({ event: 'inherited-socket-unusable', name, descriptor });
      continue;
    }
    setCloseOnExec(descriptor);
    logger.log({ event: 'inherited-socket', name, address });
    sockets.push({ name, address, descriptor });
  }
  return new InheritedSockets(sockets, logger);
}
