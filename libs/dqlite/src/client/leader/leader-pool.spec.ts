/** The pool of a client, on a real node. */
import { expect, it } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import { startCluster } from '../node.fixture.js';

it('closes a connection that is still opening the database', async () => {
  await using cluster = await startCluster(1);
  let opening;
  /** Stops reading responses when the client opens the database. */
  const dial = async (address, signal) => {
    const stream = await dialTcp(address, signal);
    const write = stream.write.bind(stream);
    stream.write = (chunk, ...rest) => {
      if (chunk.includes('orders')) opening = stream.pause();
      return write(chunk, ...rest);
    };
    return stream;
  };
  const client = cluster.client({ dial, database: 'orders' });
  const failure = client.query('SELECT 1').catch((error) => error);
  await expect.poll(() => opening).toBeDefined();

  await client.close();

  expect(opening.destroyed).toBe(true);
  expect(await failure).toMatchObject({ code: 'CLOSED' });
});
