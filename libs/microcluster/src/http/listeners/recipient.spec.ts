/** A member rejects connections that are meant for another address (protocol.md, "Recipient"). */
import { dialTunnel } from '@microcluster/dqlite';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { memberEndpoint } from '../../client/endpoint.js';
import { TestDaemon } from '../routing/daemon.fixture.js';

const signal = new AbortController().signal;
let daemon: TestDaemon;
let via: string;
let databaseConnections = 0;

beforeAll(async () => {
  daemon = await TestDaemon.create({});
  daemon.listeners.onDqliteSocket((socket) => {
    databaseConnections += 1;
    socket.destroy();
  });
  await daemon.listeners.openTls({
    name: 'core',
    address: '127.0.0.1:0',
    keyPair: daemon.serverPair,
    isRecipient: (address) => address === 'n1:8443',
  });
  via = daemon.listeners.addressOf('core') ?? '';
});
afterAll(() => daemon.close());

it('rejects an HTTP connection for another member, if the client asks for the check', async () => {
  const connect = async (address: string, checkRecipient: boolean) => {
    const target = { address, via, checkRecipient, trusted: daemon.serverPair.certificate };
    (await memberEndpoint(target).connect(signal)).destroy();
  };
  await connect('N1:8443', true);
  await connect('n2:8443', false);
  await expect(connect('n2:8443', true)).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining('n2:8443: another member or server responds there'),
  });
});

it('does not pass a connection for another member to the database', async () => {
  const { memberPair: identity, serverPair } = daemon;
  const dial = (recipient: string) =>
    dialTunnel({ address: via, recipient, identity, trusted: serverPair.certificate, signal });
  await expect(dial('n2:8443')).rejects.toThrow('unrecognized name');
  expect(databaseConnections).toBe(0);
  await dial('n1:8443').catch(() => undefined);
  expect(databaseConnections).toBe(1);
});
