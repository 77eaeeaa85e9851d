import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { TrustedConnections } from './trusted-connections.js';

it('closes only untrusted connections, and a held one when it is released', () => {
  const connections = new TrustedConnections();
  const [trusted, untrusted, held] = [new PassThrough(), new PassThrough(), new PassThrough()];
  for (const stream of [trusted, untrusted, held])
    connections.track(stream, () => stream === trusted);
  const release = connections.hold(held);

  connections.closeUntrusted();
  expect([trusted.destroyed, untrusted.destroyed, held.destroyed]).toEqual([false, true, false]);
  release();
  expect([trusted.destroyed, held.destroyed]).toEqual([false, true]);
  trusted.destroy();
});

it('notices an expiry without a call, even after another connection has closed', async () => {
  const connections = new TrustedConnections();
  const [stream, other] = [new PassThrough(), new PassThrough()];
  for (const tracked of [stream, other]) connections.track(tracked, () => false);
  other.destroy();
  await expect.poll(() => stream.destroyed).toBe(true);
});
