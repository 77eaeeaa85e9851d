import { describe, expect, it } from 'vitest';
import { rawFields } from './go-object.js';
import { tokenRecordSchema } from './schemas.js';

describe('rawFields', () => {
  const schema = rawFields(tokenRecordSchema, ['name', 'expires_at']);
  const expires_at = '2026-01-02T03:04:05.123456789+01:00';

  it('decodes nothing, and keeps other fields after the named ones', () => {
    expect(Object.entries(schema.parse({ extra: 1, expires_at, name: 'c2' }))).toEqual([
      ['name', 'c2'],
      ['expires_at', expires_at],
      ['extra', 1],
    ]);
  });

  it.each([{ expires_at }, { name: 'c2', expires_at: 1 }])('rejects %j', (value) => {
    expect(schema.safeParse(value).success).toBe(false);
  });
});
