/** The column `api_extensions`: JSON with Go's quirk that a list of one is a bare string (protocol.md, "Tables"). */

/** The value to bind: the string `[]` for an empty list, and otherwise the JSON as bytes. */
export function encodeExtensionsCell(extensions: readonly string[]): string | Buffer {
  if (extensions.length === 0) return '[]';
  const [only] = extensions;
  return Buffer.from(JSON.stringify(extensions.length === 1 ? only : extensions), 'utf8');
}

/**
 * Parses the column, which is stored as text or as a blob.
 *
 * @returns the list, or `undefined` for JSON `null`, which means that the member stored no list
 * @throws TypeError if the cell is not a list of strings
 */
export function decodeExtensionsCell(cell: unknown): readonly string[] | undefined {
  const text = cell instanceof Uint8Array ? Buffer.from(cell).toString('utf8') : cell;
  if (typeof text !== 'string') throw malformed();
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw malformed(cause);
  }
  if (value === null) return undefined;
  if (typeof value === 'string') return [value];
  if (Array.isArray(value) && value.every((name): name is string => typeof name === 'string'))
    return value;
  throw malformed();
}

function malformed(cause?: unknown): TypeError {
  return new TypeError(
    'The column api_extensions does not hold a list of extension names; repair the row of the member',
    {
      cause,
    },
  );
}
