/**
 * Closes TCP connections to hosts that vanished with data still unacknowledged, for example after a power cut or an
 * unplugged cable. The kernel sends no keep-alive probes in that state, and retransmits for about 15 minutes. A
 * transaction of such a host would block all writers for that long. TCP_USER_TIMEOUT is not an option, because it would
 * also close the connections of slow readers.
 */
import { readdirSync } from 'node:fs';
import { clearInterval, setInterval } from '../timers.js';
import { LINUX, libc } from './libc.js';

const CHECK_INTERVAL_MS = 2_000;
/** How long a host may leave data unacknowledged. With a lower value, a lossy network would close connections. */
const SILENCE_MS = 8_000;
/** Requiring retransmissions rules out a connection that was merely idle until now. */
const MIN_RETRANSMITS = 3;

/** The size of Linux's `struct tcp_info` and two offsets in it, in 4-byte words. New kernels only append fields. */
const INFO = { words: 26, unacknowledged: 6, sinceAcknowledgement: 14 } as const;

/**
 * Starts checking all TCP connections of this process periodically.
 *
 * @param ports restricts the check to connections accepted on these ports; called for every check
 * @returns a function that stops the checks
 */
export function endLostPeers(ports?: () => ReadonlySet<number>): () => void {
  const timer = setInterval(() => {
    const wanted = ports?.();
    if (wanted?.size === 0) return;
    for (const fd of openDescriptors()) {
      if (isLost(fd) && (wanted === undefined || wanted.has(localPort(fd)))) {
        libc().shutdown(fd, LINUX.SHUT_RDWR);
      }
    }
  }, CHECK_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}

/** Returns nothing if the process has no descriptor left to read the list. A later check may succeed. */
function openDescriptors(): readonly number[] {
  try {
    return readdirSync('/proc/self/fd').map(Number);
  } catch {
    return [];
  }
}

function isLost(fd: number): boolean {
  const info = new Int32Array(INFO.words);
  const length = new Uint32Array([info.byteLength]);
  // Fails if the descriptor is not a TCP socket.
  if (libc().getsockopt(fd, LINUX.IPPROTO_TCP, LINUX.TCP_INFO, info, length) !== 0) return false;
  const retransmits = new Uint8Array(info.buffer)[2] ?? 0;
  const unacknowledged = info[INFO.unacknowledged] ?? 0;
  const silenceMs = info[INFO.sinceAcknowledgement] ?? 0;
  return unacknowledged > 0 && retransmits >= MIN_RETRANSMITS && silenceMs >= SILENCE_MS;
}

/** The port is at the same offset in IPv4 and IPv6 addresses. */
function localPort(fd: number): number {
  const address = Buffer.alloc(28);
  libc().getsockname(fd, address, new Uint32Array([address.length]));
  return address.readUInt16BE(2);
}
