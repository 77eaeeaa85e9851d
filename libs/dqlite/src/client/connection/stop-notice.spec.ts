/** Tests how a channel handles the last message of a node that stops. */
import { duplexPair } from 'node:stream';
import { expect, it } from 'vitest';
import { encodeStopNotice } from '../../wire/stop-notice.js';
import { Deadline } from '../deadline.js';
import { Channel } from './channel.js';
import { encodeCommand, requestAll, requestOne } from './exchanges.js';

const FRAME = encodeCommand('SELECT 1');

type Send = (channel: Channel, deadline: Deadline) => Promise<unknown>;

const write: Send = (channel, deadline) =>
  requestOne(channel, 'result', FRAME, 'durable', deadline);

it.each<[string, Send]>([
  ['a write', write],
  [
    'a write after a request whose response is ignored',
    (channel, deadline) => {
      channel.notify(FRAME);
      return write(channel, deadline);
    },
  ],
  ['a pipeline', (channel, deadline) => requestAll(channel, [FRAME, FRAME], 'none', deadline)],
])('reports %s as not executed', async (_name, send) => {
  const [stream, node] = duplexPair();
  const sent = send(new Channel(stream, 'node'), new Deadline({}));

  node.end(encodeStopNotice());

  await expect(sent).rejects.toMatchObject({ code: 'NOT_LEADER', outcome: 'not-executed' });
});
