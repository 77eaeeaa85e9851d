import { describe, expect, it } from 'vitest';
import { requireMethods } from './require-api.js';

describe('requireMethods', () => {
  it('accepts inherited methods', () => {
    expect(() => {
      requireMethods(new Map(), ['get', 'set'], 'Node.js', 'Map');
    }).not.toThrow();
  });

  it('names the dependency, the missing method and the remedy', () => {
    expect(() => {
      requireMethods(new Map(), ['get', 'size'], 'Node.js', 'Map');
    }).toThrow(
      expect.objectContaining({
        code: 'INCOMPATIBLE_DEPENDENCY',
        message: expect.stringMatching(/Node\.js .*Map\.size\(\).*Install/),
      }),
    );
  });
});
