import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { recipientIn, WRONG_RECIPIENT_ALERT } from '../../dialing/index.js';
import { timeLimit } from '../../time-limit.js';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { readClientHello } from '../../transport/client-hello.js';
import { dialOver, leaderPollOver } from './peer-dial.js';
import { Trust } from './trust.js';

it('names the recipient of Raft connections and leader polls', async () => {
  const recipients: (string | undefined)[] = [];
  const server = createServer(async (socket) => {
    recipients.push(recipientIn((await readClientHello(socket)).alpn));
    socket.end(WRONG_RECIPIENT_ALERT, () => socket.destroy());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const identity = selfSigned('cluster');
  const transport = {
    kind: 'tunnel',
    identity,
    serving: identity,
    trustedServers: [identity.certificate],
    trustedPeers: [],
    routes: { 'n2:8443': `localhost:${(server.address() as AddressInfo).port}` },
  } as const;

  for (const over of [dialOver, leaderPollOver]) {
    const dial = over(transport, () => new Trust(transport));
    await expect(dial('n2:8443', timeLimit(60_000))).rejects.toMatchObject({
      code: 'CONNECTION_LOST',
    });
  }
  expect(recipients).toEqual(['n2:8443', 'n2:8443']);
});
