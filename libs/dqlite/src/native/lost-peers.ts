/**
 * Ends the TCP connections of hosts that have vanished while something was on its way to them: a power cut, an unplugged
 * cable. The kernel sends no keep-alive then, and repeats what it sent for a quarter of an hour; so long a transaction of
 * such a host would keep everybody from writing. Its user timeout would end the connections of slow readers as well.
 */
import { readdirSync } from 'node:fs';
import { clearInterval, setInterval } from '../timers.js';
import { LINUX, libc } from './libc.js';

/** How often to look, milliseconds. */
const CHECK_INTERVAL_MS = 2_000;
/** Longest silence of a host that has something to acknowledge, milliseconds. Lower: a bad network ends connections. */
const SILENCE_MS = 8_000;
/** The kernel has repeated itself so often: the silence is not that of a connection that was idle until now. */
const MIN_RETRANSMITS = 3;

/** `struct tcp_info` of Linux in words of four bytes, each of which only ever gets more of them behind it. */
const INFO = { words: 26, unacknowledged: 6, sinceAcknowledgement: 14 } as const;

/**
 * Looks at all TCP connections of this process from now on.
 *
 * @param ports only those that were accepted on one of these; asked at each look
 * @returns ends it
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

/** None where the process has no descriptor left to look with: a later look may have one. */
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
  // Fails for whatever is no TCP socket.
  if (libc().getsockopt(fd, LINUX.IPPROTO_TCP, LINUX.TCP_INFO, info, length) !== 0) return false;
  const retransmits = new Uint8Array(info.buffer)[2] ?? 0;
  const unacknowledged = info[INFO.unacknowledged] ?? 0;
  const silenceMs = info[INFO.sinceAcknowledgement] ?? 0;
  return unacknowledged > 0 && retransmits >= MIN_RETRANSMITS && silenceMs >= SILENCE_MS;
}

/** Of a TCP socket; IPv4 and IPv6 have it in the same place. */
function localPort(fd: number): number {
  const address = Buffer.alloc(28);
  libc().getsockname(fd, address, new Uint32Array([address.length]));
  return address.readUInt16BE(2);
}
