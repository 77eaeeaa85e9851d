/**
 * Serves the sectors of a `FaultyDisk` from memory, as one FUSE file: `disk-server.fixture.mjs BYTES`. Descriptor 3 is
 * the FUSE device. It is a process of its own, because a test that reads the disk may block.
 */
import { read, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { hash } from 'node:crypto';

const DEVICE = 3;
const SECTOR = 512;
const MAX_WRITE = 128 * 1024;
/** From linux/fuse.h. */
const OPCODES = { getattr: 3, open: 14, read: 15, write: 16, statfs: 17, fsync: 20, init: 26 };
const [REQUEST_HEADER, WRITE_HEADER, RESPONSE_HEADER] = [40, 40, 16];
const { EIO, ENOSYS } = constants.errno;

const image = Buffer.alloc(Number(process.argv[2]));
/** The durable contents of each sector that was written since the last flush, by offset. */
const unflushed = new Map();
let faults = {};
let flushes = 0;
let writtenBytes = 0;
/** When a slow disk has done the writes in its queue. */
let idleAt = 0;

/** A struct of 32-bit fields, given by their offsets. */
function struct(size, fields = {}) {
  const bytes = Buffer.alloc(size);
  for (const [offset, value] of Object.entries(fields)) bytes.writeUInt32LE(value, Number(offset));
  return bytes;
}

async function whileHung() {
  while (faults.hangs) await sleep(10);
}

const rangeOf = (body) => {
  const offset = Number(body.readBigUInt64LE(8));
  return [offset, offset + body.readUInt32LE(16)];
};

/** Each returns the body of the response, or an error number. */
const HANDLERS = {
  // Protocol 7.31, with large writes.
  [OPCODES.init]: () => struct(64, { 0: 7, 4: 31, 12: 32, 20: MAX_WRITE }),
  // Valid for an hour: the inode, the size, the mode and the number of links.
  [OPCODES.getattr]: () => struct(104, { 0: 3600, 16: 1, 24: image.length, 76: 0o100600, 80: 1 }),
  // Direct I/O, so that the kernel caches nothing below the file system.
  [OPCODES.open]: () => struct(16, { 8: 1 }),
  // The total and available blocks, the transfer size and the size of a block. As on virtiofs, the sizes differ.
  [OPCODES.statfs]: () => struct(80, { 0: image.length / 4096, 16: 100, 40: 2 ** 20, 48: 4096 }),
  async [OPCODES.read](body) {
    await whileHung();
    const data = image.subarray(...rangeOf(body));
    return faults.failsReadsOf !== undefined && data.includes(faults.failsReadsOf) ? EIO : data;
  },
  async [OPCODES.write](body) {
    const [start, end] = rangeOf(body);
    if (faults.bytesPerSecond !== undefined) {
      // The allowance makes up for timers that fire late.
      idleAt = Math.max(idleAt, performance.now() - 20);
      idleAt += (1_000 * (end - start)) / faults.bytesPerSecond;
      if (idleAt > performance.now()) await sleep(idleAt - performance.now());
    }
    await whileHung();
    if (faults.failsWritesOf !== undefined && body.includes(faults.failsWritesOf)) return EIO;
    for (let at = start - (start % SECTOR); at < end; at += SECTOR) {
      if (!unflushed.has(at)) unflushed.set(at, Buffer.from(image.subarray(at, at + SECTOR)));
    }
    writtenBytes += body.copy(image, start, WRITE_HEADER);
    return struct(8, { 0: end - start });
  },
  async [OPCODES.fsync]() {
    if (unflushed.size > 0) {
      flushes += 1;
      if (flushes === faults.hangsAtFlush) faults.hangs = true;
      if (faults.flushMs !== undefined) await sleep(faults.flushMs);
    }
    await whileHung();
    if (faults.failsWritesOf === '') return EIO;
    unflushed.clear();
    return struct(0);
  },
};

const input = Buffer.alloc(2 * MAX_WRITE);
function serve() {
  read(DEVICE, input, 0, input.length, null, async (error, length) => {
    if (error) return;
    const request = Buffer.from(input.subarray(0, length));
    serve();
    const result =
      (await HANDLERS[request.readUInt32LE(4)]?.(request.subarray(REQUEST_HEADER))) ?? ENOSYS;
    const hasFailed = typeof result === 'number';
    const response = Buffer.concat([
      request.subarray(0, RESPONSE_HEADER),
      hasFailed ? struct(0) : result,
    ]);
    response.writeUInt32LE(response.length, 0);
    response.writeInt32LE(hasFailed ? -result : 0, 4);
    try {
      writeSync(DEVICE, response);
    } catch {
      // The request was interrupted, or takes no response.
    }
  });
}

/** Each unflushed sector is lost with the probability `share`. */
function loseSectors({ share, seed }) {
  for (const [at, durable] of unflushed) {
    if (hash('md5', `${seed} ${at}`, 'buffer')[0] < 256 * share) durable.copy(image, at);
  }
  unflushed.clear();
}

process.on('message', (message) => {
  if (message.loss) loseSectors(message.loss);
  if (message.faults) [faults, flushes] = [message.faults, 0];
  process.send({ isHung: faults.hangs === true, writtenBytes });
});
// An ordinary exit would wait for the pending read.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
serve();
