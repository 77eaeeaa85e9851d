/** The WebSocket transport of `microctl extended`. */
import { once } from 'node:events';
import { assertAddress, parseResponse, type CommandCall } from '@microcluster/cli';
import { anySignal } from '@microcluster/nest/timers';

/**
 * Prints each response as soon as it arrives.
 *
 * @throws Error if the member reports a failure or closes the connection early
 */
export async function broadcastOverWebSocket(
  { stateDir, timeoutMs, signal, terminal }: CommandCall,
  path: string,
  query: Readonly<Record<string, string>>,
  address: string | undefined,
): Promise<void> {
  if (address !== undefined) assertAddress(address);
  const { Microcluster } = await import('@microcluster/nest/client');
  const { z } = await import('zod');
  const messageSchema = z.object({ event: z.enum(['answer', 'done', 'failed']), data: z.string() });
  const app = new Microcluster(stateDir);
  const client = address === undefined ? app.localClient() : await app.remoteClient(address);
  // The deadline covers the whole exchange, not only the handshake.
  const deadline = timeoutMs === 0 ? signal : anySignal(signal, AbortSignal.timeout(timeoutMs));
  try {
    const socket = await client.webSocket(path, { query, timeoutMs, signal: deadline });
    await new Promise<void>((done, fail) => {
      const receive = (data: unknown) => {
        const message: unknown = JSON.parse(String(data));
        const { event, data: text } = parseResponse(messageSchema, 'the extended request', message);
        if (event === 'answer') terminal.out(`${text}\n`);
        else if (event === 'done') done();
        else fail(new Error(text));
      };
      socket.addEventListener('message', ({ data }) => {
        try {
          receive(data);
        } catch (error) {
          fail(error);
        }
      });
      socket.addEventListener('close', () => {
        const reason = deadline.aborted
          ? `The request timed out after ${timeoutMs} ms. Increase the timeout with --timeout`
          : 'The member closed the connection before it had sent all responses';
        fail(new Error(reason));
      });
      socket.send(JSON.stringify({ event: 'ask', data: '' }));
    });
    socket.close();
    await once(socket, 'close', { signal: deadline });
  } finally {
    await client.close();
  }
}
