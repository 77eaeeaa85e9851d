import Fastify from 'fastify';
import { expect, it, onTestFinished } from 'vitest';
import { settleOnClose } from './settle-reply.js';

it.each([
  ['resolves if the connection closes', undefined, 'resolved'],
  ['rejects if the response fails', new Error('broken'), 'broken'],
])('an awaited reply %s', async (_, error, expected) => {
  const server = Fastify();
  onTestFinished(() => server.close());
  const outcome = Promise.withResolvers<string>();
  server.get('/', (_request, reply) => {
    settleOnClose(reply);
    reply.then(
      () => outcome.resolve('resolved'),
      ({ message }) => outcome.resolve(message),
    );
    if (error) reply.raw.emit('error', error);
    reply.raw.destroy();
  });

  await expect(fetch(await server.listen({ host: '127.0.0.1', port: 0 }))).rejects.toThrow(
    'fetch failed',
  );

  expect(await outcome.promise).toBe(expected);
});
