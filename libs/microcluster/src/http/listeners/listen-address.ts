/** Parses a listen address, and checks that it is free before a listener opens on it. */
import { once } from 'node:events';
import { connect, createServer, type ListenOptions, type NetConnectOpts } from 'node:net';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { errorMessage } from '../../errors/causes.js';
import { explain, findSystemProblem } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address, DEFAULT_PORT } from '../../protocol/address.js';

/** The connection timeout of a probe, in milliseconds. A local address responds immediately. */
const PROBE_TIMEOUT_MS = 2_000;

/** @throws MicroclusterError `INVALID_LISTEN_ADDRESS` */
export function parseAddress(text: string): Address {
  try {
    return Address.parse(text, { defaultPort: DEFAULT_PORT, literal: true });
  } catch (cause) {
    throw new MicroclusterError('INVALID_LISTEN_ADDRESS', { address: text }, { cause });
  }
}

/**
 * @throws MicroclusterError `LISTENER_ALREADY_RUNNING` if the address accepts connections, or `LISTEN_FAILED` if the IP
 * does not belong to this machine. That check comes first, because another machine might accept the connection.
 */
export async function requireNotAccepting(address: Address): Promise<void> {
  await tryListening({ host: address.host, port: 0 }).catch((cause: unknown) => {
    if (isSystemError(cause, 'EADDRNOTAVAIL')) throw listenFailed(cause);
  });
  if (address.port !== 0 && (await isAccepting({ host: address.host, port: address.port }))) {
    const network = address.hostname === '0.0.0.0' ? 'tcp4' : 'tcp';
    // The same cause as that of a failed bind, which selects the advice.
    const cause = Object.assign(new Error('address already in use'), {
      code: 'EADDRINUSE',
      port: address.port,
    });
    throw new MicroclusterError(
      'LISTENER_ALREADY_RUNNING',
      { network, address: address.toString() },
      { cause },
    );
  }
}

/** Without a host, Node binds `[::]` too, but falls back to `0.0.0.0` if the kernel has no IPv6. */
export function listenOptionsOf({ host, port }: Address): ListenOptions {
  return host === '::' ? { port } : { host, port };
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

/**
 * Binds the address and releases it again.
 *
 * @throws the system error if the address cannot be bound
 */
export async function tryListening(where: ListenOptions): Promise<void> {
  const server = createServer();
  await once(server.listen(where), 'listening');
  await once(server.close(), 'close');
}

/** The error for an address that cannot be bound. */
export function listenFailed(cause: unknown): MicroclusterError {
  const problem = findSystemProblem('listen', cause);
  const reason = errorMessage(cause) + (problem === undefined ? '' : `; ${explain(problem)}`);
  return new MicroclusterError('LISTEN_FAILED', { reason }, { cause });
}
