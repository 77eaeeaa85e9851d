/**
 * Closes TCP connections to hosts that vanished with data still unacknowledged, for example after a power cut or an
 * unplugged cable. The kernel sends no keep-alive probes in that state, and retransmits for about 15 minutes. A
 * transaction of such a host would block all writers for that long. TCP_USER_TIMEOUT is not an option, because it would
 * also close the connections of slow readers.
 *
 * The same happens if this machine loses the IP of a connection, except that the kernel cannot send the data at all. It
 * then retries on the timer for window probes. A slow reader answers those probes, so it is not affected.
 */
import { readdirSync } from 'node:fs';
import { repeat } from '../timers.js';
import { LINUX, libc } from './libc.js';
import { readTcpInfo } from './tcp-info.js';

const CHECK_INTERVAL_MS = 2_000;
/** How long a host may leave data unacknowledged. With a lower value, a lossy network would close connections. */
const SILENCE_MS = 8_000;
/** Requiring retransmissions rules out a connection that was merely idle until now. */
const MIN_RETRANSMITS = 3;

/**
 * Starts checking TCP connections periodically.
 *
 * @param descriptors returns the connections for each check. Default: all of this process.
 * @returns a function that stops the checks
 */
export function endLostPeers(descriptors: () => Iterable<number> = openDescriptors): () => void {
  return repeat(() => {
    for (const fd of descriptors()) if (isLost(fd)) libc().shutdown(fd, LINUX.SHUT_RDWR);
  }, CHECK_INTERVAL_MS);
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
  const info = readTcpInfo(fd);
  if (info === undefined) return false;
  const { unacknowledged, retransmits, probes, backoff, sinceAcknowledgmentMs } = info;
  // Keep-alive probes are counted too, but do not back off.
  const unanswered = unacknowledged > 0 ? retransmits : Math.min(probes, backoff);
  return unanswered >= MIN_RETRANSMITS && sinceAcknowledgmentMs >= SILENCE_MS;
}
