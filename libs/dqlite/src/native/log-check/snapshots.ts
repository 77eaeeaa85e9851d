/** Verifies the checksums of a snapshot's two files. */
import { readSync } from 'node:fs';
import { engineHandle } from '../library.js';
import { raftCrc } from '../raft-crc.js';

const FORMAT = 1n;
/** Format, checksum, and the index and size of the configuration. */
const META_HEADER_BYTES = 32;
const CHUNK_BYTES = 1024 * 1024;
const LZ4F_VERSION = 100;

/** The frame API of liblz4. */
interface Lz4 {
  readonly createContext: (context: BigUint64Array, version: number) => void;
  readonly freeContext: (context: bigint) => void;
  /** Returns an error code, or how many more bytes it expects. It updates both sizes. */
  readonly decompress: (
    context: bigint,
    output: Buffer,
    written: [number],
    input: Buffer,
    consumed: [number],
    options: null,
  ) => number | bigint;
  readonly isError: (code: number | bigint) => number;
}

export function isIntactMeta(meta: Buffer): boolean {
  return hasMetaChecksum(meta) && meta.readBigUInt64LE(0) === FORMAT;
}

export function hasMetaChecksum(meta: Buffer): boolean {
  return meta.length > META_HEADER_BYTES && meta.readUInt32LE(8) === raftCrc(meta.subarray(16));
}

/**
 * Returns the first word of the snapshot's data, which is its format number, or `undefined` if the file is damaged. A
 * build of libdqlite without liblz4 writes snapshots without a checksum. Those pass.
 */
export function verifySnapshot(fd: number): Buffer | undefined {
  const head = Buffer.alloc(8);
  if (readSync(fd, head, 0, head.length, 0) < head.length) return undefined;
  if (head.readBigUInt64LE() === FORMAT) return head;
  const lz4 = bindLz4();
  const created = new BigUint64Array(1);
  lz4.createContext(created, LZ4F_VERSION);
  const [context = 0n] = created;
  if (context === 0n) throw new Error('there is not enough memory to check a snapshot');
  try {
    return decompresses(lz4, context, fd, head) ? head : undefined;
  } finally {
    lz4.freeContext(context);
  }
}

/** liblz4 compares the checksum at the end of the frame. Only `head` is kept of the output, so any size needs two chunks. */
function decompresses(lz4: Lz4, context: bigint, fd: number, head: Buffer): boolean {
  const [chunk, output] = [Buffer.alloc(CHUNK_BYTES), Buffer.alloc(CHUNK_BYTES)];
  for (let input = chunk.subarray(0, 0), kept = 0; ;) {
    if (input.length === 0) input = chunk.subarray(0, readSync(fd, chunk));
    if (input.length === 0) return false;
    const [written, consumed]: [[number], [number]] = [[output.length], [input.length]];
    const expected = lz4.decompress(context, output, written, input, consumed, null);
    kept += output.copy(head, kept, 0, written[0]);
    if (expected === 0 || lz4.isError(expected) !== 0) return expected === 0;
    input = input.subarray(consumed[0]);
  }
}

/** Binds the liblz4 that libdqlite itself uses. */
function bindLz4(): Lz4 {
  const handle = engineHandle();
  return {
    createContext: handle.func('size_t LZ4F_createDecompressionContext(void *, unsigned int)'),
    freeContext: handle.func('size_t LZ4F_freeDecompressionContext(void *)'),
    decompress: handle.func(
      'size_t LZ4F_decompress(void *, void *, _Inout_ size_t *, void *, _Inout_ size_t *, void *)',
    ),
    isError: handle.func('unsigned int LZ4F_isError(size_t)'),
  };
}
