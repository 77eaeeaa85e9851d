/** Core API requests whose connection closes early. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { TestDaemon } from '../routing/daemon.fixture.js';
import { CoreRoute, RawReply, type CoreRequest } from './core-route.js';

it('destroys a streamed body if the connection has closed while the handler ran', async () => {
  const body = new PassThrough();
  class Endpoints {
    @CoreRoute('GET', '/core/1.0/stream', { allowUntrusted: true })
    async stream({ socket }: CoreRequest) {
      await once(socket.destroy(), 'close');
      return new RawReply(200, body);
    }
  }
  const daemon = await TestDaemon.create(
    {},
    { prepare: (adapter) => adapter.serveCore(new Endpoints()) },
  );
  onTestFinished(() => daemon.close());

  const client = connect(await daemon.openUnix()).resume();
  client.write('GET /core/1.0/stream HTTP/1.1\r\nHost: c1\r\n\r\n');

  await expect.poll(() => body.destroyed).toBe(true);
});
