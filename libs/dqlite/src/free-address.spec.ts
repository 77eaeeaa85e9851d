import { Server } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';

it('gives each worker its own ports, above those that fetch() blocks and below the ephemeral ones', async () => {
  // Really listening would take the ports of the other test workers.
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    queueMicrotask(() => this.emit('listening'));
    return this;
  });
  onTestFinished(() => {
    listen.mockRestore();
    vi.unstubAllEnvs();
  });
  const ports = new Set<number>();
  for (let worker = 1; worker <= 20; worker += 1) {
    vi.stubEnv('VITEST_POOL_ID', String(worker));
    const { freeAddress } = await import(/* @vite-ignore */ `./free-address.ts?worker=${worker}`);
    for (let count = 0; count < 1_000; count += 1) {
      ports.add(Number((await freeAddress()).split(':')[1]));
    }
  }

  expect(ports.size).toBe(20_000);
  expect(Math.min(...ports)).toBeGreaterThan(10_080);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});
