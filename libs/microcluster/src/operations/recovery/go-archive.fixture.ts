/**
 * Test support: builds archives byte for byte as a Go daemon writes them, with the headers of Go's `archive/tar` and
 * `compress/gzip` rather than those of the npm package that reads them.
 */
import { gzipSync } from 'node:zlib';

export interface GoFile {
  readonly name: string;
  readonly content: Uint8Array;
}

/** Go uses USTAR if all values fit, and PAX if the owner's ID is too large for it, as in an unprivileged container. */
export type GoFormat = 'ustar' | 'pax';

const BLOCK = 512;
/** Root's ID in an unprivileged container. USTAR's seven octal digits allow at most 2,097,151. */
const CONTAINER_ROOT = 1_000_000_000;
const MODIFIED = Date.UTC(2026, 0, 31, 23, 59, 59) / 1000;
/** The offset of the OS field in the gzip header, and the value that Go writes there. */
const GZIP_SYSTEM = { at: 9, unknown: 255 };

/** Archives `files` in the given order. */
export function goArchive(files: readonly GoFile[], format: GoFormat): Buffer {
  const owner = format === 'pax' ? CONTAINER_ROOT : 0;
  const entries = files.flatMap(({ name, content }) => [
    ...(format === 'pax' ? extendedHeader(name, { gid: owner, uid: owner }) : []),
    // An ID that does not fit appears only in the extended header.
    header({
      name,
      type: '0',
      size: content.length,
      mode: 0o600,
      owner: format === 'pax' ? 0 : owner,
    }),
    padded(content),
  ]);
  const archive = gzipSync(Buffer.concat([...entries, Buffer.alloc(2 * BLOCK)]));
  archive[GZIP_SYSTEM.at] = GZIP_SYSTEM.unknown;
  return archive;
}

interface HeaderFields {
  readonly name: string;
  readonly type: '0' | 'x';
  readonly size: number;
  readonly mode: number;
  readonly owner: number;
}

function header({ name, type, size, mode, owner }: HeaderFields): Buffer {
  const block = Buffer.alloc(BLOCK);
  block.write(name, 0, 100, 'utf8');
  octal(block, 100, 8, mode);
  octal(block, 108, 8, owner);
  octal(block, 116, 8, owner);
  octal(block, 124, 12, size);
  octal(block, 136, 12, type === 'x' ? 0 : MODIFIED);
  block.write(type, 156, 'latin1');
  block.write('ustar', 257, 'latin1'); // the terminating zero byte is already there
  block.write('00', 263, 'latin1');
  if (type !== 'x') {
    block.write('root', 265, 'latin1');
    block.write('root', 297, 'latin1');
  }
  octal(block, 329, 8, 0);
  octal(block, 337, 8, 0);
  // The checksum is computed with its own field filled with spaces, and ends with a zero byte and a space.
  block.write(' '.repeat(8), 148, 'latin1');
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return block;
}

/** The PAX entry that precedes a file and holds the values that do not fit in its header. */
function extendedHeader(name: string, values: Readonly<Record<string, number>>): Buffer[] {
  const content = Buffer.from(
    Object.entries(values)
      .toSorted()
      .map(([key, value]) => record(key, String(value)))
      .join(''),
  );
  const fields = { type: 'x', size: content.length, mode: 0, owner: 0 } as const;
  return [header({ ...fields, name: `PaxHeaders.0/${name}` }), padded(content)];
}

/** `length key=value`, where the length includes its own digits. */
function record(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  let length = rest.length;
  while (`${length}${rest}`.length !== length) length = `${length}${rest}`.length;
  return `${length}${rest}`;
}

function octal(block: Buffer, at: number, width: number, value: number): void {
  block.write(`${value.toString(8).padStart(width - 1, '0')}\0`, at, 'latin1');
}

function padded(content: Uint8Array): Buffer {
  const whole = Buffer.alloc(Math.ceil(content.length / BLOCK) * BLOCK);
  whole.set(content);
  return whole;
}
