/** A receiving unix datagram socket, like the notification socket of a service manager. */
import { closeSync, readSync } from 'node:fs';
import { LINUX, libc } from './libc.js';
import { abstractSocketAddress, pathSocketAddress } from './socket-address.js';

export class DatagramReceiver implements Disposable {
  private readonly fd: number;

  /** @param address a path, or `@name` */
  constructor(readonly address: string) {
    const c = libc();
    const type = LINUX.SOCK_DGRAM | LINUX.SOCK_CLOEXEC | LINUX.SOCK_NONBLOCK;
    this.fd = c.socket(LINUX.AF_UNIX, type, 0);
    const bytes = address.startsWith('@')
      ? abstractSocketAddress(address.slice(1))
      : pathSocketAddress(address);
    if (bytes === undefined || c.bind(this.fd, bytes, bytes.length) !== 0) {
      throw new Error(`cannot bind ${address}`);
    }
  }

  /** Returns the datagrams received since the last call. */
  take(): string[] {
    const taken: string[] = [];
    const buffer = Buffer.alloc(4096);
    for (;;) {
      try {
        taken.push(buffer.toString('utf8', 0, readSync(this.fd, buffer)));
      } catch {
        return taken;
      }
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.fd);
  }
}
