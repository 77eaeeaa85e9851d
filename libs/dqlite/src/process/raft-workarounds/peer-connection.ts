/** A connection to another node, and the function that opens one. */
import type { Duplex } from 'node:stream';

/** A connection, and the fingerprint of the certificate that the peer presented, if any. */
export interface PeerConnection {
  readonly stream: Duplex;
  readonly fingerprint: string | undefined;
}

/** Opens a stream to a peer. */
export type PeerDial = (address: string, signal: AbortSignal) => Promise<PeerConnection>;
