/** Listening on sockets from socket activation. */
import { chmod, mkdtemp, rm, stat } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { ListeningSocket } from '../../../../dqlite/src/native/listening-socket.fixture.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import { inheritSockets, InheritedSockets, type InheritedSocket } from './inherited-sockets.js';

let directory: string;
let daemon: TestDaemon | undefined;
let events: unknown[];
const open: ListeningSocket[] = [];
const note = (event: unknown) => void events.push(event);
const logger = { log: note, warn: note };

beforeEach(async () => {
  events = [];
  directory = await mkdtemp(path.join(tmpdir(), 'inherited-'));
});
afterEach(async () => {
  await daemon?.close();
  daemon = undefined;
  for (const socket of open.splice(0)) socket[Symbol.dispose]();
  await rm(directory, { recursive: true, force: true });
});

function inherited(name: string, address: string): InheritedSocket {
  const socket = new ListeningSocket(address);
  open.push(socket);
  return { name, address, descriptor: socket.descriptor };
}

/** Creates a daemon that has inherited `sockets`. */
async function start(...sockets: InheritedSocket[]): Promise<TestDaemon> {
  daemon = await TestDaemon.create(
    {},
    { listeners: { inherited: new InheritedSockets(sockets, logger) } },
  );
  return daemon;
}

/**
 * Whether a listener accepts a connection and then rejects its invalid request. A connection in the backlog would hang.
 */
function isServed(where: { path: string } | { port: number }): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(where, () => socket.end('nonsense\r\n\r\n'));
    socket.once('data', () => {
      resolve(true);
      socket.destroy();
    });
    socket.once('close', () => resolve(true));
    socket.once('error', () => resolve(false));
  });
}

describe('the control socket', () => {
  it('uses the inherited socket, keeps its mode, and does not remove it on close', async () => {
    const file = path.join(directory, 'control.socket');
    const { listeners } = await start(inherited('control', file));
    const { ino, mode } = await stat(file);
    await listeners.openUnix({ path: file, group: 'no-such-group' });
    expect(await stat(file)).toMatchObject({ ino, mode });
    expect(listeners.addressOf('unix')).toBe(file);
    expect(await isServed({ path: file })).toBe(true);
    await listeners.close('unix');
    expect(await stat(file)).toMatchObject({ ino });
  });

  it('rejects an inherited socket only if every user can connect to it', async () => {
    const file = path.join(directory, 'control.socket');
    const { listeners } = await start(inherited('control', file));
    await chmod(file, 0o666);
    await chmod(directory, 0o711);
    await expect(listeners.openUnix({ path: file })).rejects.toThrow('Set SocketMode=0660');
    await chmod(directory, 0o750);
    await listeners.openUnix({ path: file });
    expect(await isServed({ path: file })).toBe(true);
  });

  it('opens normally and logs a warning if the inherited socket has another path', async () => {
    const other = path.join(directory, 'other.socket');
    const file = path.join(directory, 'control.socket');
    const { listeners } = await start(inherited('control', other));
    await listeners.openUnix({ path: file });
    expect(await isServed({ path: file })).toBe(true);
    expect(events).toEqual([
      { event: 'inherited-socket-unused', listener: 'control', address: other },
    ]);
  });
});

describe('a network listener', () => {
  it.each(['core', 'microd.socket'])(
    'opens repeatedly on the inherited socket named %s',
    async (name) => {
      const address = await freeAddress();
      const port = Number(address.slice(address.indexOf(':') + 1));
      const { listeners, serverPair } = await start(inherited(name, address));
      for (let time = 0; time < 2; time += 1) {
        await listeners.requireFree(address);
        await listeners.openTls({ name: 'core', address, keyPair: serverPair });
        expect(listeners.addressOf('core')).toBe(address);
        expect(await isServed({ port })).toBe(true);
        await listeners.close('core');
      }
      expect(events).toEqual([]);
    },
  );

  it('uses an inherited IPv4 wildcard for all interfaces, as a member with a host name asks', async () => {
    const [, port] = (await freeAddress()).split(':');
    const daemon = await start(inherited('core', `0.0.0.0:${port}`));
    await daemon.openTls('core', `[::]:${port}`);
    expect(daemon.listeners.addressOf('core')).toBe(`0.0.0.0:${port}`);
  });

  it('prefers the socket with its name if two match its address', () => {
    const file = path.join(directory, 'socket');
    const twice = inherited('other', file);
    // The error from an invalid descriptor reveals which socket was chosen.
    const named = { ...twice, name: 'core', descriptor: -1 };
    const sockets = new InheritedSockets([twice, named], logger);
    expect(() => sockets.descriptorFor('core', () => true)).toThrow('-1');
    expect(sockets.descriptorFor('core', () => false)).toBeUndefined();
  });
});

describe('the environment', () => {
  it('is ignored if LISTEN_PID names another process', () => {
    const environment = { LISTEN_PID: '1', LISTEN_FDS: '1', LISTEN_FDNAMES: 'core' };
    expect(inheritSockets(logger, environment, 2).has(() => true)).toBe(false);
    expect(environment).toHaveProperty('LISTEN_FDS');
  });

  it.each(['', 'many', '-1', '0'])('yields no sockets with LISTEN_FDS=%s', (LISTEN_FDS) => {
    const environment = { LISTEN_PID: '2', LISTEN_FDS };
    expect(inheritSockets(logger, environment, 2).has(() => true)).toBe(false);
    expect(environment).toEqual({});
  });

  it('logs and skips a descriptor that is not a listening socket', () => {
    // Descriptor 3 of this process is not a listening socket.
    const environment = { LISTEN_PID: '2', LISTEN_FDS: '1', LISTEN_FDNAMES: 'core' };
    expect(inheritSockets(logger, environment, 2).has(() => true)).toBe(false);
    expect(events).toEqual([{ event: 'inherited-socket-unusable', name: 'core', descriptor: 3 }]);
  });
});
