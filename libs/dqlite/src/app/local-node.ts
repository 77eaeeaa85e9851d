/** Requests to the local node, over a connection through its host. */
import { DqliteConnection, type WaitOptions } from '../client/index.js';
import type { Dial } from '../values.js';
import type { ResolvedOptions } from './options.js';

/** Sends a request over a new connection. Rejects if the node does not respond. */
export async function callLocalNode<T>(
  { host, address }: Pick<ResolvedOptions, 'host' | 'address'>,
  wait: WaitOptions,
  send: (connection: DqliteConnection) => Promise<T>,
): Promise<T> {
  const dial: Dial = (_, signal) => host.dialLocal(signal);
  const connection = await DqliteConnection.connect({ dial, address, ...wait });
  try {
    return await send(connection);
  } finally {
    connection.close();
  }
}
