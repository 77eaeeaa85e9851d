import { describe, expect, it } from 'vitest';
import { checkNodeVersion } from './version.js';

describe('checkNodeVersion', () => {
  it.each(['26.8.0', '26.15.1', '27.0.0-pre'])('accepts Node.js %s', (version) => {
    expect(() => checkNodeVersion(version)).not.toThrow();
  });

  it.each(['20.19.0', '24.21.0', '26.7.0'])('rejects Node.js %s', (version) => {
    expect(() => checkNodeVersion(version)).toThrow(
      expect.objectContaining({
        code: 'INCOMPATIBLE_DEPENDENCY',
        message: expect.stringContaining(`${version} is too old. Install Node.js 26.8 or later`),
      }),
    );
  });
});
