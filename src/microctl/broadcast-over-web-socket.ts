/** Has a member ask all others over a WebSocket. */
import { once } from 'node:events';
import { assertAddress, parseAnswer, type CommandCall } from '@microcluster/cli';

/** Prints each answer as soon as it comes. @throws Error when the member says so, or leaves before it is done */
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
  // Of the whole exchange, not of its opening alone.
  const deadline =
    timeoutMs === 0 ? signal : AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  try {
    const socket = await client.webSocket(path, { query, timeoutMs, signal: deadline });
    await new Promise<void>((done, fail) => {
      const receive = (data: unknown) => {
        const message: unknown = JSON.parse(String(data));
        const { event, data: text } = parseAnswer(messageSchema, 'the question', message);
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
          ? `not done within ${timeoutMs} ms; give it longer with --timeout`
          : 'closed by the member before it was done';
        fail(new Error(`The connection was ${reason}`));
      });
      socket.send(JSON.stringify({ event: 'ask', data: '' }));
    });
    socket.close();
    await once(socket, 'close', { signal: deadline });
  } finally {
    await client.close();
  }
}
