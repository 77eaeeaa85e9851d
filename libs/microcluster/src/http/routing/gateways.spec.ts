import { expect, it } from 'vitest';
import { CLOSED_RULE } from '../access/access-rule.js';
import { Gateways } from './gateways.js';

class Local {}
const rule = { ...CLOSED_RULE, listeners: ['unix'] };

it.each([
  ['/', '/any', true, true],
  ['/', '//', true, true],
  ['/admin', '/administrators', true, false],
  ['/admin', '/administrators', false, true],
])(
  'Socket.IO at %s, for %s, with addTrailingSlash %s, is hidden: %s',
  (path, url, addTrailingSlash, isHidden) => {
    const gateways = new Gateways();
    gateways.add({ type: Local, path, rule, isSocketIo: true, addTrailingSlash });
    expect(gateways.isOnOtherListener({ url }, { name: 'web', isPublic: true })).toBe(isHidden);
  },
);

it('gives no gateway the rule of another', () => {
  const gateways = new Gateways();
  gateways.add({ type: Local, path: '/', rule, isSocketIo: false });
  expect([gateways.ruleOf(Local), gateways.ruleOf(class Other {})]).toEqual([rule, CLOSED_RULE]);
});
