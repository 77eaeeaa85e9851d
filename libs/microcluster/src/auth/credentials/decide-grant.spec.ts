import { describe, expect, it } from 'vitest';
import { LOCAL_ACTOR, type Actor } from '../../http/access/actor.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { commonGrants, decideScopes, decideTokenExpiry } from './decide-grant.js';

const catalog = new ScopeCatalog();
const session: Actor = {
  kind: 'session',
  name: 'ops',
  scopes: ['operator', 'credentials'],
  expiresAt: new Date(60_000),
};

describe('decideScopes', () => {
  it("grants the issuer's scopes and weaker presets", () => {
    expect(decideScopes(catalog, session, ['Viewer', 'leader'])).toEqual(['viewer', 'leader']);
  });

  it('names the scopes that the issuer lacks', () => {
    expect(() => decideScopes(catalog, session, ['status', 'sql', 'admin'])).toThrow(
      'You cannot grant sql, admin,',
    );
  });
});

describe('decideTokenExpiry', () => {
  it.each([
    [undefined, null],
    [0, null],
    [90, 90_000],
  ])('does not limit the lifetime %s on the control socket', (seconds, expiresAt) => {
    expect(decideTokenExpiry(LOCAL_ACTOR, seconds, 0)).toEqual({ expiresAt, warning: null });
  });

  it("accepts a lifetime up to the issuer's", () => {
    expect(decideTokenExpiry(session, 60, 0)).toEqual({ expiresAt: 60_000, warning: null });
  });

  it("defaults to the issuer's expiry, and says how to get a later one", () => {
    expect(decideTokenExpiry(session, undefined, 0)).toEqual({
      expiresAt: 60_000,
      warning: expect.stringMatching(/expires at 1970-01-01T00:01:00Z.*api-tokens create/),
    });
  });

  it.each([0, 61])('rejects the explicit lifetime %i', (seconds) => {
    expect(() => decideTokenExpiry(session, seconds, 0)).toThrow(/cannot outlast the session/);
  });
});

it('finds the grants that allow exactly what two lists both allow', () => {
  const grants = ['viewer', 'operator', 'admin', 'status', 'leader', 'sql'];
  const lists = Array.from({ length: 2 ** grants.length }, (_, bits) =>
    grants.filter((_grant, at) => bits & (1 << at)),
  );

  for (const first of lists) {
    for (const second of lists) {
      const common = commonGrants(catalog, first, second);
      const expected = catalog.expand(first).filter((scope) => catalog.allows(second, scope));
      expect([
        catalog.expand(common).join(),
        catalog.covers(first, common),
        catalog.covers(second, common),
      ]).toEqual([expected.join(), true, true]);
    }
  }
});
