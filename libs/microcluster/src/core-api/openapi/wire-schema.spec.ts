/** JSON Schemas of protocol objects, for requests and responses. */
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { goObject } from '../../protocol/go-object.js';
import { durationSchema, textSchema, timeSchema } from '../../protocol/scalars.js';
import { clusterMembersSchema, heartbeatInfoSchema } from '../../protocol/schemas.js';
import { schemaNames } from './schema-names.js';
import { wireSchema, type SchemaNames } from './wire-schema.js';

const unnamed: SchemaNames = { nameOf: () => undefined, components: new Map() };
const record = goObject({
  name: textSchema,
  after: durationSchema,
  at: timeSchema,
  note: z.string().optional(),
});

describe('the schema of an object', () => {
  it('requires only the fields without a zero value in a request', () => {
    expect(wireSchema(record, 'request', unnamed)).toMatchObject({
      type: 'object',
      properties: { name: { type: 'string' }, at: { type: 'string' } },
      required: ['at'],
    });
  });

  it('requires every field that is always written in a response', () => {
    expect(wireSchema(record, 'reply', unnamed)['required']).toEqual(['name', 'after', 'at']);
  });

  it('describes durations as integers of any size', () => {
    const { properties } = z
      .object({
        properties: z.object({
          after: z.object({ anyOf: z.array(z.object({ type: z.string() })) }),
        }),
      })
      .parse(wireSchema(record, 'reply', unnamed));
    expect(properties.after.anyOf.map(({ type }) => type)).toEqual(['integer', 'integer']);
  });

  it('descends into arrays and maps', () => {
    const nested = z.record(z.string(), z.array(record).nullable());
    const text = JSON.stringify(wireSchema(nested, 'reply', unnamed));
    expect(text).toContain('"required":["name","after","at"]');
    expect(text).not.toContain('$schema');
  });

  it('allows null for a nil map', () => {
    const text = JSON.stringify(wireSchema(heartbeatInfoSchema, 'request', unnamed));
    expect(text).toMatch(/"dqlite_roles":\{"anyOf":\[\{"type":"object".*?\},\{"type":"null"\}\]\}/);
  });
});

describe('named schemas', () => {
  it('are references to components, one for each direction', () => {
    const names = schemaNames();
    expect(wireSchema(clusterMembersSchema, 'reply', names)).toEqual({
      $ref: '#/components/schemas/ClusterMembers',
    });
    wireSchema(clusterMembersSchema, 'request', names);
    expect([...names.components.keys()].toSorted()).toEqual([
      'ClusterMember',
      'ClusterMemberRequest',
      'ClusterMembers',
      'ClusterMembersRequest',
    ]);
    expect(names.components.get('ClusterMembers')).toMatchObject({
      anyOf: [
        { type: 'array', items: { $ref: '#/components/schemas/ClusterMember' } },
        { type: 'null' },
      ],
    });
  });
});
