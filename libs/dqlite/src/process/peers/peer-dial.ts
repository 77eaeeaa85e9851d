/** Opens streams to a node's trusted peers over its configured transport. */
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import type { NodeTransport } from '../../node-host.js';
import {
  connectPinned,
  connectSigned,
  dialPinned,
  dialTcp,
  dialTls,
  type PinnedConnection,
  type TlsDialOptions,
} from '../../transport/dial.js';
import { routeTo } from '../../transport/route.js';
import { DQLITE_ALPN } from '../../transport/upgrade.js';
import { LEADER_POLL_ALPN, readLeaderPollResponse } from './leader-poll.js';
import type { Trust } from './trust.js';

/** A connection, and the fingerprint of the certificate that the peer presented, if any. */
export interface PeerConnection {
  readonly stream: Duplex;
  readonly fingerprint: string | undefined;
}

/** Opens a stream to a peer. */
export type PeerDial = (address: string, signal: AbortSignal) => Promise<PeerConnection>;

/** Called for each dial, because the trust list changes while a node runs. */
type CurrentTrust = () => Trust | undefined;

/** @param trust - used only in `tunnel` mode */
export function dialOver(transport: NodeTransport, trust: CurrentTrust): PeerDial {
  if (transport.kind === 'tunnel') {
    return (address, signal) => dialTrusted(trust, address, signal, dialPinned);
  }
  return async (address, signal) => ({
    stream:
      transport.kind === 'tls'
        ? await dialTls({ ...transport, address, signal })
        : await dialTcp(address, signal),
    fingerprint: undefined,
  });
}

/**
 * Returns a function that polls the member at an address for the ID of its leader, which is 0 if it has none. The
 * function rejects if the member cannot be polled, which is always the case over plain TCP.
 */
export function leaderPollOver(
  transport: NodeTransport,
  trust: CurrentTrust,
): (address: string, signal: AbortSignal) => Promise<bigint> {
  const dial = async (address: string, signal: AbortSignal): Promise<TLSSocket> => {
    if (transport.kind === 'tcp') throw new Error('plain TCP carries only the dqlite protocol');
    if (transport.kind === 'tls') {
      return connectSigned({ ...transport, address, signal }, [LEADER_POLL_ALPN]);
    }
    // Offering the dqlite ALPN name makes the member pass the connection to its database process.
    const { stream } = await dialTrusted(trust, address, signal, (options) =>
      connectPinned(options, [LEADER_POLL_ALPN, DQLITE_ALPN]),
    );
    return stream;
  };
  return async (address, signal) => readLeaderPollResponse(await dial(address, signal), signal);
}

async function dialTrusted(
  currentTrust: CurrentTrust,
  address: string,
  signal: AbortSignal,
  dial: (options: TlsDialOptions) => Promise<PinnedConnection>,
): Promise<PinnedConnection> {
  const trust = currentTrust();
  if (trust === undefined) throw new Error('the node has no trust list');
  const { identity, trustedServers } = trust.source;
  const dialed = await dial({
    address: routeTo(address, trust.source),
    recipient: address,
    identity,
    trusted: trustedServers,
    signal,
  });
  // Check again, because the trust list may have changed during the dial.
  if (currentTrust()?.trustsServer(dialed.fingerprint) !== true) {
    dialed.stream.destroy();
    throw new Error('the peer is not trusted');
  }
  return dialed;
}
