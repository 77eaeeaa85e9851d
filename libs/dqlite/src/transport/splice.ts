/** Joins two byte streams, so that each receives what the other sends. */
import { finished, type Duplex } from 'node:stream';

/**
 * Pipes both ways with backpressure. When one side ends, the other is half-closed and may keep sending. When one side
 * fails or closes, the other is closed after its pending data is flushed.
 *
 * @returns a promise that resolves when both are closed, and never rejects
 */
export function splice(a: Duplex, b: Duplex): Promise<void> {
  forward(a, b);
  forward(b, a);
  return Promise.all([closed(a), closed(b)]).then(() => undefined);
}

function forward(from: Duplex, to: Duplex): void {
  from.on('data', (chunk: Buffer) => {
    if (to.destroyed || to.writableEnded) return;
    if (!to.write(chunk)) from.pause();
  });
  to.on('drain', () => from.resume());
  finished(from, { writable: false }, (error) => {
    if (!error && !to.destroyed && !to.writableEnded) to.end();
  });
  from.on('error', () => to.destroy());
  from.on('close', () => {
    if (to.destroyed) return;
    if (to.writableLength === 0) to.destroy();
    else to.end(() => to.destroy());
  });
  if (from.destroyed) to.destroy();
  else from.resume();
}

function closed(stream: Duplex): Promise<void> {
  return new Promise((resolve) => {
    if (stream.closed) resolve();
    else stream.once('close', resolve);
  });
}
