/** Tests which lost connections count against a read. */
import type { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import type { Dial } from '../../values.js';
import { startCluster } from '../node.fixture.js';

const READ = "SELECT 'lost'";

/** Closes the connection instead of sending {@link READ}, the first two times. Later dials await `afterLoss`. */
function losingDial(afterLoss: () => unknown = () => undefined): Dial {
  let losses = 0;
  const intercept = (stream: Duplex): Duplex => {
    const write = stream.write.bind(stream);
    stream.write = (chunk) => {
      if (!chunk.includes(READ) || ++losses > 2) return write(chunk);
      stream.destroy();
      return true;
    };
    return stream;
  };
  return async (address, signal) => {
    if (losses > 0) await afterLoss();
    return intercept(await dialTcp(address, signal));
  };
}

it('retries a read that loses two connections in one failure of its leader', async () => {
  await using cluster = await startCluster(1);
  // Another caller returns its connection after the pool has closed the idle ones, and the retry gets it.
  const client = cluster.client({ dial: losingDial(() => other.release()) });
  const other = await client.acquire();
  await other.query('SELECT 1');

  expect((await client.query(READ)).rows).toEqual([['lost']]);
  expect(client.stats.retries).toBe(2);
});

it('does not retry a read that also loses a connection from after the first failure', async () => {
  await using cluster = await startCluster(1);
  const client = cluster.client({ dial: losingDial() });

  await expect(client.query(READ)).rejects.toMatchObject({ code: 'READ_NOT_RETRIED' });
});
