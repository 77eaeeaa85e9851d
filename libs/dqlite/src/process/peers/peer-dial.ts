/** Opens streams to the peers of a node, in the way that its transport asks for, and only to those that are trusted. */
import type { Duplex } from 'node:stream';
import type { NodeTransport } from '../../node-host.js';
import {
  dialPinned,
  dialProcess,
  dialTcp,
  dialTls,
  dialTlsProcess,
  type PinnedConnection,
  type TlsDialOptions,
} from '../../transport/dial.js';
import { routeTo } from '../../transport/route.js';
import { LEADER_QUESTION_ALPN, readLeaderAnswer } from './leader-poll.js';
import type { PeerDial } from './peer-dialer.js';
import type { Trust } from './trust.js';

/** Asked at each dial, since trust changes while a node runs. */
type CurrentTrust = () => Trust | undefined;

/** @param trust - only asked in `tunnel` mode */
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
 * Returns a function that asks the member at an address which leader it hears: its id, or 0 for none. The function
 * rejects where the member cannot be asked, which is always the case over plain TCP.
 */
export function askForLeaderOver(
  transport: NodeTransport,
  trust: CurrentTrust,
): (address: string, signal: AbortSignal) => Promise<bigint> {
  const dial = async (address: string, signal: AbortSignal): Promise<Duplex> => {
    if (transport.kind === 'tcp') throw new Error('plain TCP carries only the dqlite protocol');
    if (transport.kind === 'tls') {
      return dialTlsProcess({ ...transport, address, signal }, LEADER_QUESTION_ALPN);
    }
    const { stream } = await dialTrusted(trust, address, signal, (options) =>
      dialProcess(options, LEADER_QUESTION_ALPN),
    );
    return stream;
  };
  return async (address, signal) => readLeaderAnswer(await dial(address, signal), signal);
}

async function dialTrusted(
  currentTrust: CurrentTrust,
  address: string,
  signal: AbortSignal,
  dial: (options: TlsDialOptions) => Promise<PinnedConnection>,
): Promise<PinnedConnection> {
  const trust = currentTrust();
  if (trust === undefined) throw new Error('the node has no trust');
  const { identity, trustedServers } = trust.source;
  const dialled = await dial({
    address: routeTo(address, trust.source),
    identity,
    trusted: trustedServers,
    signal,
  });
  // Trust may have been replaced while we dialled.
  if (currentTrust()?.trustsServer(dialled.fingerprint) !== true) {
    dialled.stream.destroy();
    throw new Error('the peer is not trusted');
  }
  return dialled;
}
