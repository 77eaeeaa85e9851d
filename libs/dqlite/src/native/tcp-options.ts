/** The socket options for TCP connections that carry Raft or client traffic (dqlite-protocol.md, rule 14). */
import { LINUX, libc } from './libc.js';

const OPTIONS: readonly (readonly [level: number, option: number, value: number])[] = [
  // Without this, libdqlite's small writes wait for acknowledgments: 82 instead of 530 writes per second.
  [LINUX.IPPROTO_TCP, LINUX.TCP_NODELAY, 1],
  // Detects a vanished host after about 12 s. `lost-peers.ts` handles connections with unacknowledged data.
  [LINUX.SOL_SOCKET, LINUX.SO_KEEPALIVE, 1],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPIDLE, 3],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPINTVL, 3],
  [LINUX.IPPROTO_TCP, LINUX.TCP_KEEPCNT, 3],
];

/**
 * Sets no-delay and keep-alive on a TCP socket. It sets no user timeout, which would close the connections of slow
 * readers. On Linux, accepted sockets inherit these options from the listener.
 */
export function tuneTcp(fd: number): void {
  for (const [level, option, value] of OPTIONS) {
    const bytes = Buffer.alloc(4);
    bytes.writeInt32LE(value);
    libc().setsockopt(fd, level, option, bytes, bytes.length);
  }
}
