/** Reads the kernel's state of a TCP connection. */
import { LINUX, libc } from './libc.js';

export interface TcpInfo {
  /** The segments that were sent and not acknowledged. */
  readonly unacknowledged: number;
  /** The retransmission timeouts in a row. */
  readonly retransmits: number;
  /** The keep-alive probes and window probes since the last acknowledgment. */
  readonly probes: number;
  /** How often the kernel has doubled its timeout. Keep-alive probes do not count. */
  readonly backoff: number;
  readonly sinceDataMs: number;
  readonly sinceAcknowledgmentMs: number;
  readonly roundTripMs: number;
}

/** The size of Linux's `struct tcp_info` and offsets in it, in 4-byte words. New kernels only append fields. */
const INFO = { words: 26, unacknowledged: 6, data: 13, acknowledgment: 14, roundTrip: 17 } as const;

/** @returns `undefined` if the descriptor is not a TCP socket */
export function readTcpInfo(fd: number): TcpInfo | undefined {
  const info = new Int32Array(INFO.words);
  const length = new Uint32Array([info.byteLength]);
  if (libc().getsockopt(fd, LINUX.IPPROTO_TCP, LINUX.TCP_INFO, info, length) !== 0)
    return undefined;
  const [, , retransmits = 0, probes = 0, backoff = 0] = new Uint8Array(info.buffer);
  const unsigned = (word: number): number => (info[word] ?? 0) >>> 0;
  return {
    unacknowledged: unsigned(INFO.unacknowledged),
    retransmits,
    probes,
    backoff,
    sinceDataMs: unsigned(INFO.data),
    sinceAcknowledgmentMs: unsigned(INFO.acknowledgment),
    roundTripMs: unsigned(INFO.roundTrip) / 1_000,
  };
}
