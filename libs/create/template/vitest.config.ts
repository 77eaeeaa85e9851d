import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    // The specs that `nest generate` writes do not import describe(), it() and expect().
    globals: true,
    // The tests start real members, which takes a few seconds.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // The default reporter does not say why a test is skipped.
    reporters: 'verbose',
  },
});
