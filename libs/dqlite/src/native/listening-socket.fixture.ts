/** A listening socket that this process never accepts on, like the sockets that a service manager passes. */
import { closeSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { koffi } from './koffi.js';
import { LINUX, libc } from './libc.js';
import { ipv4SocketAddress, parseHostAndPort, pathSocketAddress } from './socket-address.js';

const SO_REUSEADDR = 2;

export class ListeningSocket implements Disposable {
  readonly descriptor: number;

  /** @param address an absolute path, or an IPv4 address and a port */
  constructor(readonly address: string) {
    const isPath = address.startsWith('/');
    const target = isPath ? undefined : parseHostAndPort(address);
    const bytes = isPath ? pathSocketAddress(address) : target && ipv4SocketAddress(target);
    if (bytes === undefined)
      throw new Error(`${address} is neither a path nor an IPv4 address with a port`);
    const c = libc();
    const type = LINUX.SOCK_STREAM | LINUX.SOCK_CLOEXEC;
    this.descriptor = c.socket(isPath ? LINUX.AF_UNIX : LINUX.AF_INET, type, 0);
    const listen = koffi().load(null).func('listen', 'int', ['int', 'int']);
    // Node sets this too. A free port may still have connections from an earlier test in TIME_WAIT.
    const on = Buffer.from(Int32Array.of(1).buffer);
    c.setsockopt(this.descriptor, LINUX.SOL_SOCKET, SO_REUSEADDR, on, on.length);
    if (c.bind(this.descriptor, bytes, bytes.length) !== 0 || listen(this.descriptor, 16) !== 0) {
      const reason = getSystemErrorName(-koffi().errno());
      closeSync(this.descriptor);
      throw new Error(`cannot listen on ${address}: ${reason}`);
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.descriptor);
  }
}
