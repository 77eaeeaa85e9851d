/** Identifies a row in a URL by the values of its rowid or primary key. */
import type { SqlParameter } from '@microcluster/dqlite';
import type { ValuePreview } from '@microcluster/nest/client';
import { BadRequestException } from '@nestjs/common';
import { z } from 'zod';

const partSchema = z.union([
  z.tuple([z.literal('integer'), z.coerce.bigint().pipe(z.int64())]).transform(([, n]) => n),
  z.tuple([z.literal('real'), z.coerce.number()]).transform(([, n]) => n),
  z.tuple([z.literal('text'), z.string()]).transform(([, text]) => text),
  z.tuple([z.literal('blob'), z.hex()]).transform(([, hex]) => Buffer.from(hex, 'hex')),
]);

/** @returns `null` if the values do not identify a row, because there are none or one is truncated */
export function encodeKey(values: readonly ValuePreview[]): string | null {
  const parts = values.flatMap((part) =>
    part === null || ('truncated' in part && part.truncated) ? [] : [[part.type, part.value]],
  );
  return parts.length > 0 && parts.length === values.length ? JSON.stringify(parts) : null;
}

/** @throws BadRequestException unless `key` comes from {@link encodeKey} and has `length` values */
export function decodeKey(key: string, length: number): SqlParameter[] {
  try {
    return z.array(partSchema).min(1).length(length).parse(JSON.parse(key));
  } catch (cause) {
    throw new BadRequestException('The key does not identify a row of this table', { cause });
  }
}
