/**
 * Forwards IP packets between TUN devices after a fixed delay. It replaces netem, which many virtual machines lack.
 *
 * Node's timers have a resolution of 1 ms, so this process blocks in `ppoll()` and never returns to the event loop. It
 * exits when its parent does, or when a device is removed.
 */
import { openSync } from 'node:fs';
import koffi from 'koffi';
import { serveCalls } from './remote-calls.mjs';

const TUNSETIFF = 0x400454ca;
const IFF_TUN_NO_PI = 0x1001;
const O_RDWR_NONBLOCK = 0o4002;
const POLLIN = 1;
const MAX_PACKET_BYTES = 65_535;
/** The position of the destination address in an IPv4 header. */
const DESTINATION_OFFSET = 16;

const libc = koffi.load('libc.so.6');
const ioctl = libc.func('int ioctl(int fd, unsigned long request, void *argument)');
const ppoll = libc.func('int ppoll(void *fds, unsigned long count, void *timeout, void *signals)');
const read = libc.func('long read(int fd, void *buffer, size_t bytes)');
const write = libc.func('long write(int fd, const void *buffer, size_t bytes)');

/** @type {{devices: {name: string, host: string}[], delayMs: number}} */
const { devices, delayMs } = JSON.parse(process.argv[2]);
const fds = devices.map(({ name }) => createDevice(name));
const fdOfAddress = new Map(devices.map(({ host }, at) => [addressOf(host), fds[at]]));

serveCalls({});
setImmediate(forwardUntilClosed);

function forwardUntilClosed() {
  // Each `struct pollfd` is two words: the descriptor, and the requested events below the returned ones.
  const polled = Int32Array.from([...fds.flatMap((fd) => [fd, POLLIN]), process.channel.fd, 0]);
  const eventsOf = (at) => polled[2 * at + 1] >>> 16;
  const isOpen = (at) => (eventsOf(at) & ~POLLIN) === 0;
  const timespec = new BigInt64Array(2);
  const buffer = Buffer.alloc(MAX_PACKET_BYTES);
  /** In order of `dueAt`, because the delay is constant. */
  const inFlight = [];
  while (isOpen(fds.length) && fds.every((_, at) => isOpen(at))) {
    const [next] = inFlight;
    if (next !== undefined) {
      timespec[1] = BigInt(Math.max(0, Math.ceil((next.dueAt - performance.now()) * 1e6)));
    }
    ppoll(polled, fds.length + 1, next === undefined ? null : timespec, null);
    for (const [at, from] of fds.entries()) {
      const bytes = eventsOf(at) === POLLIN ? read(from, buffer, buffer.length) : 0;
      const to = bytes > 0 ? fdOfAddress.get(buffer.readUInt32BE(DESTINATION_OFFSET)) : undefined;
      if (to === undefined) continue;
      const packet = Buffer.from(buffer.subarray(0, bytes));
      inFlight.push({ to, packet, dueAt: performance.now() + delayMs });
    }
    while (inFlight.length > 0 && inFlight[0].dueAt <= performance.now()) {
      const { to, packet } = inFlight.shift();
      write(to, packet, packet.length);
    }
  }
  process.exit();
}

/** The device exists until this process exits. */
function createDevice(name) {
  const fd = openSync('/dev/net/tun', O_RDWR_NONBLOCK);
  // A `struct ifreq`: 16 bytes for the name, then the flags.
  const request = Buffer.alloc(40);
  request.write(name);
  request.writeUInt16LE(IFF_TUN_NO_PI, 16);
  if (ioctl(fd, TUNSETIFF, request) !== 0) {
    throw new Error(`Cannot create the TUN device ${name}: errno ${koffi.errno()}`);
  }
  return fd;
}

function addressOf(host) {
  return Buffer.from(host.split('.').map(Number)).readUInt32BE();
}
