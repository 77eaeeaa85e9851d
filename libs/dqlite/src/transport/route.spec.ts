import { describe, expect, it } from 'vitest';
import { routeTo } from './route.js';

describe('a peer', () => {
  it('is dialed at its address unless it has a route', () => {
    const routes = { '10.0.0.1:1': '127.0.0.1:2' };
    expect(routeTo('10.0.0.1:1', { routes })).toBe('127.0.0.1:2');
    expect(routeTo('10.0.0.2:1', { routes })).toBe('10.0.0.2:1');
    expect(routeTo('10.0.0.2:1', {})).toBe('10.0.0.2:1');
  });

  it('is not dialed if its address is blocked', () => {
    expect(() => routeTo('10.0.0.1:1', { blockedAddresses: ['10.0.0.1:1'] })).toThrow(
      '10.0.0.1:1 belongs to another cluster',
    );
  });
});
