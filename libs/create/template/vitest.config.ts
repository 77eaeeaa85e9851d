import { defineConfig } from 'vitest/config';

export default defineConfig({
  // The tests start real members, which takes a few seconds.
  test: { testTimeout: 120_000, hookTimeout: 120_000 },
});
