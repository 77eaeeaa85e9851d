import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BUILT_IN_SCOPES, PRESETS, ScopeCatalog } from './scopes.js';

const VOLUMES = {
  'volumes:read': { description: 'List volumes', preset: 'viewer' },
  'volumes:write': { description: 'Change volumes' },
} as const;
const catalog = new ScopeCatalog(VOLUMES);

describe('presets', () => {
  it('include the scopes of weaker presets, and declared scopes', () => {
    expect(catalog.expand(['viewer'])).toEqual(['status', 'jobs:read', 'volumes:read']);
    expect(catalog.expand(['operator'])).toEqual([
      'status',
      'jobs:read',
      'leader',
      'jobs:write',
      'volumes:read',
    ]);
    expect(catalog.expand(['admin'])).toEqual([
      ...Object.keys(BUILT_IN_SCOPES),
      ...Object.keys(VOLUMES),
    ]);
  });

  it.each(['unknown', 'admin', 'public', 'constructor', ''])(
    'never allow %j, which is no scope',
    (scope) => {
      expect(catalog.allows(['admin', scope], scope)).toBe(false);
    },
  );
});

describe('covers', () => {
  it('requires a preset for a preset', () => {
    expect(catalog.covers(catalog.expand(['admin']), ['viewer'])).toBe(false);
    expect(catalog.covers(['operator'], ['viewer', 'leader'])).toBe(true);
    expect(catalog.covers(['operator'], ['admin'])).toBe(false);
    expect(catalog.covers(['admin'], ['admin', 'sql'])).toBe(true);
  });

  it('never lets a credential issue more than it has, even after a release adds scopes', async () => {
    const added = PRESETS.map((preset) => ({ [`new:${preset}`]: { description: 'New', preset } }));
    const later = new ScopeCatalog(VOLUMES, ...added);
    const grants = fc.subarray([...PRESETS, ...later.all.map(({ name }) => name)], {
      maxLength: 3,
    });
    await fc.assert(
      fc.property(grants, grants, (held, requested) => {
        if (!catalog.covers(held, requested)) return;
        expect(later.expand(held)).toEqual(expect.arrayContaining(later.expand(requested)));
      }),
      { numRuns: 500 },
    );
  });
});

describe('typed grants', () => {
  it('ignore case, spaces and duplicates', () => {
    expect(catalog.parse([' Viewer', 'backup ', 'BACKUP', ''])).toEqual(['viewer', 'backup']);
  });

  it.each([[[]], [['bakup']], [['public']]])('rejects %j, and lists the choices', (typed) => {
    expect(() => catalog.parse(typed)).toThrow(/viewer, operator, admin.*volumes:write/);
  });
});

describe('declarations', () => {
  it.each(['admin', 'public', 'authenticated', 'Volumes', 'a,b', 'a b', ''])(
    'reject the name %j',
    (name) => {
      expect(() => new ScopeCatalog({ [name]: { description: 'x' } })).toThrow(
        'cannot be the name of a scope',
      );
    },
  );

  it('may be repeated, but cannot move a scope to a weaker preset', () => {
    expect(new ScopeCatalog(VOLUMES, VOLUMES).all).toEqual(catalog.all);
    const weaker = {
      sql: { description: BUILT_IN_SCOPES['sql']?.description ?? '', preset: 'viewer' },
    } as const;
    expect(() => new ScopeCatalog(weaker)).toThrow('"sql" is already declared');
  });
});
