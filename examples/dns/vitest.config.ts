import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    // The tests start real members, which takes a few seconds.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    // Debian installs dnsmasq in /usr/sbin, which only root has on its PATH.
    env: { PATH: `${process.env['PATH']}:/usr/sbin` },
  },
});
