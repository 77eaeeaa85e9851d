/** Identifies a row in a URL by the values of its rowid or primary key. */
import type { ValuePreview } from '@microcluster/nest/client';
import type { SqlStatement } from '@microcluster/nest/lists';
import { BadRequestException } from '@nestjs/common';
import { z } from 'zod';

const partSchema = z.union([
  z.tuple([z.literal('integer'), z.coerce.bigint().pipe(z.int64())]).transform(([, n]) => n),
  z.tuple([z.literal('real'), z.coerce.number()]).transform(([, n]) => n),
  z.tuple([z.literal('text'), z.string()]).transform(([, text]) => text),
  z.tuple([z.literal('blob'), z.hex()]).transform(([, hex]) => Buffer.from(hex, 'hex')),
]);

/** @returns `null` if the values do not identify a row, because there are none or one is not exact */
export function encodeKey(values: readonly ValuePreview[]): string | null {
  const parts = values.flatMap((part) => (isExact(part) ? [[part.type, part.value]] : []));
  return parts.length > 0 && parts.length === values.length ? JSON.stringify(parts) : null;
}

/** U+FFFD stands for bytes that are not UTF-8. */
function isExact(part: ValuePreview): part is NonNullable<ValuePreview> {
  if (part === null) return false;
  return 'truncated' in part
    ? !part.truncated && !part.value.includes('\uFFFD')
    : !part.value.includes('Inf');
}

/**
 * Text is bound as bytes, because the wire protocol ends a string at a NUL character.
 *
 * @throws BadRequestException unless `key` comes from {@link encodeKey} and has a value for each column
 */
export function keyCondition(key: string, columns: readonly string[]): SqlStatement {
  try {
    const values = z.array(partSchema).min(1).length(columns.length).parse(JSON.parse(key));
    const terms = values.map(
      (value, at) => `${columns[at]} = ${typeof value === 'string' ? 'CAST(? AS TEXT)' : '?'}`,
    );
    return [
      terms.join(' AND '),
      values.map((it) => (typeof it === 'string' ? Buffer.from(it) : it)),
    ];
  } catch (cause) {
    throw new BadRequestException('The key does not identify a row of this table', { cause });
  }
}
