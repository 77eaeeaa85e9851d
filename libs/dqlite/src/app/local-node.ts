/** Requests to the local node, over a connection through its host. */
import { DqliteConnection, type WaitOptions } from '../client/index.js';
import type { NodeHost } from '../node-host.js';
import type { Dial } from '../values.js';

/** A dial function that reaches this node through its host and all others through `dial`. */
export function dialWithLocal(host: NodeHost, ownAddress: string, dial: Dial): Dial {
  return (address, signal) =>
    address === ownAddress ? host.dialLocal(signal) : dial(address, signal);
}

/** Whether node `id` at `address` considers itself the leader. False if it does not respond in time. */
export async function considersItselfLeader(
  dial: Dial,
  address: string,
  id: bigint,
  signal?: AbortSignal,
): Promise<boolean> {
  return leaderKnownTo(dial, address, signal).then(
    (leader) => leader?.id === id,
    () => false,
  );
}

/** The leader that the node at `address` follows, if any. Rejects if the node does not respond. */
export async function leaderKnownTo(
  dial: Dial,
  address: string,
  signal?: AbortSignal,
): Promise<{ readonly id: bigint; readonly address: string } | undefined> {
  const wait = { signal, deadlineMs: 2000 };
  const connection = await DqliteConnection.connect({ dial, address, ...wait });
  try {
    return await connection.leader(wait);
  } finally {
    connection.close();
  }
}

/** Sets the local node's weight, which it keeps until it restarts. */
export async function declareWeight(
  host: NodeHost,
  address: string,
  weight: bigint,
  wait: WaitOptions,
): Promise<void> {
  const dial: Dial = (_, signal) => host.dialLocal(signal);
  const connection = await DqliteConnection.connect({ dial, address, ...wait });
  try {
    await connection.weight(weight, wait);
  } finally {
    connection.close();
  }
}
