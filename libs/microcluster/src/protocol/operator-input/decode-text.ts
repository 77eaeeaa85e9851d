/** Decodes text in the encodings that editors, shells and spreadsheets use. */
import { isUtf8 } from 'node:buffer';
import { InvalidValueError } from '../../errors/invalid-value-error.js';

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

const NEWLINE = 0x0a;

/**
 * Decodes UTF-8 or UTF-16 and strips the byte order mark. Invalid bytes become U+FFFD, so use this only if just the
 * ASCII content matters, as in certificates. Otherwise use {@link decodeWithoutLoss}.
 */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/**
 * Like {@link decodeText}, for text that will be stored.
 *
 * @param source names the input at the start of the error message
 * @throws InvalidValueError with the line number if a character would be lost
 */
export function decodeWithoutLoss(bytes: Uint8Array, source: string): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw undecodable(source, encoding, firstInvalidLine(bytes));
  }
}

/** Like {@link decodeWithoutLoss}, for text that arrives in chunks. The first chunk determines the encoding. */
export async function* decodeChunksWithoutLoss(
  chunks: AsyncIterable<Uint8Array>,
  source: string,
): AsyncGenerator<string, void, undefined> {
  let encoding: Encoding = 'utf-8';
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let linesBefore = 0;
  const decode = (bytes: Uint8Array, stream: boolean): string => {
    if (decoder === undefined) encoding = encodingOf(bytes);
    decoder ??= new TextDecoder(encoding, { fatal: true });
    try {
      return decoder.decode(bytes, { stream });
    } catch {
      // A chunk can start with the last bytes of a character.
      const whole = bytes.subarray(bytes.findIndex((byte) => (byte & 0xc0) !== 0x80));
      throw undecodable(source, encoding, linesBefore + firstInvalidLine(whole));
    }
  };
  for await (const chunk of chunks) {
    const text = decode(chunk, true);
    linesBefore += text.split('\n').length - 1;
    yield text;
  }
  yield decode(new Uint8Array(), false);
}

function undecodable(source: string, encoding: Encoding, line: number): Error {
  const problem =
    encoding === 'utf-8'
      ? `is not UTF-8 (line ${line}); save it as UTF-8, or convert it (for a file from Windows: iconv -f WINDOWS-1252 -t UTF-8)`
      : 'is damaged UTF-16; save it as UTF-8';
  return new InvalidValueError(`${source} ${problem}`);
}

/** Detects UTF-16 by its byte order mark, or by a zero byte in the first character, which UTF-8 text never has. */
function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === undefined || second === undefined) return 'utf-8';
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

/**
 * The number of the first line that is not valid UTF-8. Splitting at newline bytes is safe, because no multi-byte
 * character contains one.
 */
function firstInvalidLine(bytes: Uint8Array): number {
  let line = 1;
  let start = 0;
  for (let end = bytes.indexOf(NEWLINE); end !== -1; end = bytes.indexOf(NEWLINE, start)) {
    if (!isUtf8(bytes.subarray(start, end))) return line;
    line += 1;
    start = end + 1;
  }
  return line;
}
