/**
 * Finds the sockets that libdqlite has opened in this process. Its listener needs socket options that libdqlite does
 * not set, and its accepted connections must be closed before it stops (dqlite-protocol.md, rule 13).
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { isListening } from './descriptors.js';
import { koffi } from './koffi.js';
import { LINUX, libc } from './libc.js';
import { abstractSocketAddress, ipv4SocketAddress, parseHostAndPort } from './socket-address.js';
import { tuneTcp } from './tcp-options.js';

/** Selects all accepted connections, or only those whose peer socket is unnamed. */
export type AcceptedScope = 'all' | 'unnamed';

const UNNAMED_LENGTH = 2;

/**
 * Sets the options on a TCP node's listener, which its connections inherit. Call it after binding and before starting,
 * when the socket is not listening yet.
 */
export function tuneListener(bindAddress: string): void {
  for (const fd of socketsBoundTo(bindAddress)) tuneTcp(fd);
}

/** Makes the kernel drop new connection attempts to a TCP node, because libdqlite cannot stop listening. */
export function silenceListener(bindAddress: string): void {
  // A classic BPF program with one instruction, "return 0", which drops every packet.
  const program = Buffer.from([0x06, 0, 0, 0, 0, 0, 0, 0]);
  const descriptor = Buffer.alloc(16);
  descriptor.writeUInt16LE(1, 0);
  descriptor.writeBigUInt64LE(koffi().address(program), 8);
  for (const fd of socketsBoundTo(bindAddress).filter(isListening)) {
    libc().setsockopt(fd, LINUX.SOL_SOCKET, LINUX.SO_ATTACH_FILTER, descriptor, descriptor.length);
  }
}

/** Number of connections that the node bound to `bindAddress` has accepted and not yet closed. */
export function countAccepted(bindAddress: string, scope: AcceptedScope): number {
  return accepted(bindAddress, scope).length;
}

/** Shuts the accepted connections down, as if their peers had disconnected. libdqlite then closes them. */
export function shutdownAccepted(bindAddress: string, scope: AcceptedScope): void {
  for (const fd of accepted(bindAddress, scope)) libc().shutdown(fd, LINUX.SHUT_RDWR);
}

function accepted(bindAddress: string, scope: AcceptedScope): number[] {
  return socketsBoundTo(bindAddress).filter(
    (fd) => !isListening(fd) && (scope === 'all' || !peerHasName(fd)),
  );
}

function peerHasName(fd: number): boolean {
  const address = Buffer.alloc(128);
  const length = new Uint32Array([address.length]);
  return libc().getpeername(fd, address, length) === 0 && length[0] !== UNNAMED_LENGTH;
}

function socketsBoundTo(bindAddress: string): number[] {
  const wanted = kernelAddress(bindAddress);
  if (wanted === undefined) return [];
  return readdirSync('/proc/self/fd')
    .map(Number)
    .filter((fd) => isSocket(fd) && localAddress(fd)?.equals(wanted) === true);
}

function kernelAddress(bindAddress: string): Buffer | undefined {
  if (bindAddress.startsWith('@')) return abstractSocketAddress(bindAddress.slice(1));
  const parsed = parseHostAndPort(bindAddress);
  return parsed === undefined ? undefined : ipv4SocketAddress(parsed)?.subarray(0, 8);
}

function localAddress(fd: number): Buffer | undefined {
  const address = Buffer.alloc(128);
  const length = new Uint32Array([address.length]);
  if (libc().getsockname(fd, address, length) !== 0) return undefined;
  const isIpv4 = address.readUInt16LE(0) === LINUX.AF_INET;
  return address.subarray(0, isIpv4 ? 8 : length[0]);
}

function isSocket(fd: number): boolean {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`).startsWith('socket:');
  } catch {
    // This was the descriptor of the directory listing itself, which is now closed.
    return false;
  }
}
