/** The address of a listener: read, and found to be free before anything is opened there. */
import { connect, createServer, type ListenOptions, type NetConnectOpts } from 'node:net';
import { errorMessage } from '../../errors/causes.js';
import { explain, findSystemProblem } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isSystemError } from '../../errors/system-error.js';
import { Address, DEFAULT_PORT } from '../../protocol/address.js';

/** Longest wait for an answer, milliseconds; a local address answers at once. */
const PROBE_TIMEOUT_MS = 2_000;

/** @throws MicroclusterError `INVALID_LISTEN_ADDRESS` */
export function parseAddress(text: string): Address {
  try {
    return Address.parse(text, { defaultPort: DEFAULT_PORT });
  } catch (cause) {
    throw new MicroclusterError('INVALID_LISTEN_ADDRESS', { address: text }, { cause });
  }
}

/**
 * @throws MicroclusterError `LISTENER_ALREADY_RUNNING` when something accepts connections there; `LISTEN_FAILED` when the
 *   IP is not this machine's: another one may accept them
 */
export async function refuseAccepting(address: Address): Promise<void> {
  await tryListening({ host: address.host, port: 0 }).catch((cause: unknown) => {
    if (isSystemError(cause, 'EADDRNOTAVAIL')) throw listenFailed(cause);
  });
  if (address.port !== 0 && (await isAccepting({ host: address.host, port: address.port }))) {
    const network = address.ip === '0.0.0.0' ? 'tcp4' : 'tcp';
    throw new MicroclusterError('LISTENER_ALREADY_RUNNING', {
      network,
      address: address.toString(),
    });
  }
}

/** Whether a connection to `options` succeeds. */
export function isAccepting(options: NetConnectOpts): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...options, timeout: PROBE_TIMEOUT_MS });
    const settle = (accepted: boolean) => {
      socket.destroy();
      resolve(accepted);
    };
    socket.once('connect', () => settle(true));
    socket.once('timeout', () => settle(false));
    socket.once('error', () => settle(false));
  });
}

/** Binds the address and lets go of it again. @throws the system's error when it cannot be bound */
export async function tryListening(where: ListenOptions): Promise<void> {
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(where, resolve);
  });
  await new Promise<void>((resolve) => {
    server.close(() => resolve());
  });
}

/** The error for an address that the system does not give. */
export function listenFailed(cause: unknown): MicroclusterError {
  const problem = findSystemProblem('listen', cause);
  const reason = errorMessage(cause) + (problem === undefined ? '' : `; ${explain(problem)}`);
  return new MicroclusterError('LISTEN_FAILED', { reason }, { cause });
}
