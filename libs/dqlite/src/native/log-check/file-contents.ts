/** Reads a file that can be as large as the database, and frees its memory without waiting for a garbage collection. */
import { fstatSync, readSync } from 'node:fs';

/** Node 20 has resizable buffers, but the types of our language level do not. */
interface ResizableBuffer extends ArrayBuffer {
  resize(bytes: number): void;
}

/** `readSync` takes a 32-bit length. */
const MAX_READ_BYTES = 2 ** 30;

/** Blocks. The result of `use` must not refer to the buffer, which is empty afterwards. */
export function withContents<T>(fd: number, use: (contents: Buffer) => T): T {
  const { size } = fstatSync(fd);
  const memory: ResizableBuffer = Reflect.construct(ArrayBuffer, [size, { maxByteLength: size }]);
  try {
    const contents = Buffer.from(memory, 0, size);
    let length = 0;
    for (let count = -1; length < size && count !== 0; length += count) {
      count = readSync(fd, contents, length, Math.min(size - length, MAX_READ_BYTES), length);
    }
    return use(contents.subarray(0, length));
  } finally {
    memory.resize(0);
  }
}
