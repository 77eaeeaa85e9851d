/** Decodes text by the WHATWG Encoding standard: a byte order mark selects the encoding, and the default is UTF-8. */
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, and strips the mark. Invalid bytes become U+FFFD, so use this only
 * if just the ASCII content matters, as in certificates. Otherwise use {@link decodeWithoutLoss}.
 *
 * @param source names the input at the start of the error message
 * @throws InvalidValueError if `source` is given and the text contains NUL
 */
export function decodeText(bytes: Uint8Array, source?: string): string {
  const text = legacyHookDecode(bytes);
  return source === undefined ? text : rejectNul(text, source);
}

/**
 * Like {@link decodeText}, for text that will be stored.
 *
 * @throws InvalidValueError also if a character would be lost, with the line number
 */
export function decodeWithoutLoss(bytes: Uint8Array, source: string): string {
  return strictDecoder(bytes, source)(bytes);
}

/** Like {@link decodeWithoutLoss}, for text that arrives in chunks. */
export async function* decodeChunksWithoutLoss(
  chunks: AsyncIterable<Uint8Array>,
  source: string,
): AsyncGenerator<string, void, undefined> {
  let decode: Decode | undefined;
  for await (const chunk of chunks) yield (decode ??= strictDecoder(chunk, source))(chunk, true);
  if (decode !== undefined) yield decode(new Uint8Array());
}

type Decode = (bytes: Uint8Array, stream?: boolean) => string;

function strictDecoder(start: Uint8Array, source: string): Decode {
  const encoding = getBOMEncoding(start) ?? 'utf-8';
  const decoder = new TextDecoder(encoding, { fatal: true });
  let linesBefore = 0;
  return (bytes, stream = false) => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream });
    } catch {
      if (encoding !== 'utf-8')
        throw new InvalidValueError(`${source} is damaged UTF-16; save it as UTF-8`);
      // Report the last invalid byte, because a chunk can start in the middle of a valid character.
      const lossy = new TextDecoder().decode(bytes, { stream });
      const line = linesBefore + lossy.slice(0, lossy.lastIndexOf('\ufffd') + 1).split('\n').length;
      throw new InvalidValueError(
        `${source} is not UTF-8 (line ${line}); save it as UTF-8, or convert it (for a file from Windows: iconv -f WINDOWS-1252 -t UTF-8)`,
      );
    }
    if (stream) linesBefore += text.split('\n').length - 1;
    return rejectNul(text, source);
  };
}

function rejectNul(text: string, source: string): string {
  if (!text.includes('\0')) return text;
  throw new InvalidValueError(
    `${source} contains NUL characters, like a binary file or UTF-16 without a byte order mark; save it as UTF-8 text`,
  );
}
