/** The socket options for TCP connections that carry Raft or client traffic (dqlite-protocol.md, rule 14). */
import { LINUX, libc } from './libc.js';

type Options = readonly (readonly [level: number, option: number, value: number])[];

const OPTIONS: Options = [
  // Without this, libdqlite's small writes wait for acknowledgments: 82 instead of 530 writes per second.
  [LINUX.IPPROTO_TCP, LINUX.TCP_NODELAY, 1],
  // Detects a vanished host after about 12 s. `lost-peers.ts` handles connections with unacknowledged data.
  [LINUX.SOL_SOCKET, LINUX.SO_KEEPALIVE, 1],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPIDLE, 3],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPINTVL, 1],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPCNT, 9],
];

/** The shortest idle time that Linux accepts. */
export const PROBE_AFTER_MS = 1_000;

const PROBING_OPTIONS: Options = [
  [LINUX.SOL_SOCKET, LINUX.SO_KEEPALIVE, 1],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPINTVL, 1],
  // With four probes a second, the kernel still gives up only after 12 s.
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPCNT, 44],
  // Setting this restarts the kernel's timer, which fires at once if the time has passed.
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPIDLE, PROBE_AFTER_MS / 1_000],
];

/**
 * Sets no-delay and keep-alive on a TCP socket. It sets no user timeout, which would close the connections of slow
 * readers. On Linux, accepted sockets inherit these options from the listener.
 */
export function tuneTcp(fd: number): void {
  setOptions(fd, OPTIONS);
}

/** Sends a keep-alive probe now if the socket has been idle for {@link PROBE_AFTER_MS}, and each second until {@link tuneTcp}. */
export function probeTcp(fd: number): void {
  setOptions(fd, PROBING_OPTIONS);
}

function setOptions(fd: number, options: Options): void {
  for (const [level, option, value] of options) {
    const bytes = Buffer.alloc(4);
    bytes.writeInt32LE(value);
    libc().setsockopt(fd, level, option, bytes, bytes.length);
  }
}
