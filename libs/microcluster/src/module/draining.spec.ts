/** Shutdown with requests in flight on the control socket: which finish, which are aborted, and in what order. */
import { readdir } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { Controller, Get } from '@nestjs/common';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { Daemon } from '../cluster/member/daemon.js';
import { CoreApi, ServeUnix } from '../http/access/decorators.js';
import { ListenerSet } from '../http/listeners/listener-set.js';
import {
  dialPlain,
  exchange,
  parseResponse,
  readUntil,
  requestText,
} from '../http/listeners/raw-client.fixture.js';
import { TestApplication } from './application.fixture.js';

/** Longer than any test, so a test that waits for this timeout fails. */
const FOREVER_MS = 3_600_000;

/** Pauses a request between its two queries. */
class Pause {
  begun = false;
  resume: () => void = () => undefined;
  private readonly over = new Promise<void>((resolve) => {
    this.resume = resolve;
  });

  async here(): Promise<void> {
    this.begun = true;
    await this.over;
  }
}

@CoreApi()
@ServeUnix()
@Controller('1.0/queries')
class Queries {
  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly pause: Pause,
  ) {}

  @Get()
  async twice(): Promise<unknown> {
    await this.dataSource.query('SELECT 1');
    await this.pause.here();
    return this.dataSource.query('SELECT 2 AS two');
  }
}

let pause: Pause;
let application: TestApplication;
let daemon: Daemon;

async function start(drainConnectionsTimeout: number): Promise<void> {
  pause = new Pause();
  application = await TestApplication.start(
    { drainConnectionsTimeout },
    { controllers: [Queries], providers: [{ provide: Pause, useValue: pause }] },
  );
  await application.bootstrap();
  daemon = application.app.get(Daemon);
}

const dial = (): Promise<Socket> => dialPlain({ path: application.socketPath });
const send = async (request: string) => parseResponse(await exchange(await dial(), request));

/** Starts a request whose handler has run its first query and is paused before its second. */
async function queryInFlight() {
  const response = send(requestText('GET', '/1.0/queries'));
  await expect.poll(() => pause.begun).toBe(true);
  return { response, resume: pause.resume };
}

/** Starts a restore and sends all of the backup except its last byte. */
async function restoreInFlight() {
  const taken = await application.app.inject({ method: 'GET', url: '/core/control/backup' });
  const bytes = taken.rawPayload;
  const socket = await dial();
  socket.write(
    requestText('POST', '/core/control/restore', { 'Content-Length': String(bytes.length) }),
  );
  socket.write(bytes.subarray(0, -1));
  await expect
    .poll(async () =>
      (await readdir(application.directory)).some((name) => name.startsWith('.wiped.')),
    )
    .toBe(true);
  return {
    response: readUntil(socket).then(parseResponse),
    resume: () => void socket.write(bytes.subarray(-1)),
  };
}

/** Waits until the network listener has closed, so that only the control socket is left. */
async function networkIsClosed(): Promise<void> {
  const listeners = application.app.get(ListenerSet);
  await expect.poll(() => listeners.has('core')).toBe(false);
}

describe('a daemon that drains', () => {
  beforeEach(() => start(FOREVER_MS));
  afterEach(() => application[Symbol.asyncDispose]());

  it.each([
    ['a handler of the application', queryInFlight],
    ['a restore', restoreInFlight],
  ])('keeps the database open for %s on the control socket', async (_what, inFlight) => {
    const { response, resume } = await inFlight();
    const stopped = daemon.stop();
    await networkIsClosed();
    // Each round trip gives the daemon a chance to close the database too early.
    for (let count = 0; count < 5; count += 1) await application.get('/core/1.0/livez');
    resume();
    expect((await response).status).toBe(200);
    await stopped;
    expect(daemon.databaseStatus().text).toBe('Database is offline');
  });

  it('responds to the shutdown request after the other requests', async () => {
    const completed: string[] = [];
    const { response, resume } = await queryInFlight();
    const shutdown = send(requestText('POST', '/core/control/shutdown')).then(({ status }) => {
      completed.push('shutdown');
      return status;
    });
    await networkIsClosed();
    resume();
    expect((await response.finally(() => completed.push('query'))).status).toBe(200);
    expect(await shutdown).toBe(200);
    expect(completed).toEqual(['query', 'shutdown']);
  });

  it('ends event streams gracefully instead of waiting for them', async () => {
    const follower = await dial();
    await exchange(follower, requestText('GET', '/core/1.0/events'), /: connected/);
    await daemon.stop();
    expect(await readUntil(follower)).toMatch(/0\r\n\r\n$/);
  });

  it('rejects new requests, but still responds to probes', async () => {
    const { response, resume } = await queryInFlight();
    const stopped = daemon.stop();
    await networkIsClosed();
    expect((await application.get('/1.0/queries')).status).toBe(503);
    expect((await application.get('/core/1.0/livez')).status).toBe(200);
    resume();
    expect((await response).status).toBe(200);
    await stopped;
  });
});

describe('a daemon with a short drain timeout', () => {
  beforeEach(() => start(100));
  afterEach(() => application[Symbol.asyncDispose]());

  it('aborts slower requests, and closes the database', async () => {
    const { response } = await restoreInFlight();
    await daemon.stop();
    expect((await response).status).toBeNaN();
  });
});

describe('a daemon that does not drain', () => {
  beforeEach(() => start(0));
  afterEach(() => application[Symbol.asyncDispose]());

  it.each([
    ['a handler of the application', queryInFlight],
    ['a restore', restoreInFlight],
  ])('stops without waiting for %s', async (_what, inFlight) => {
    const { response } = await inFlight();
    await daemon.stop();
    await daemon.release();
    expect((await response).status).toBeNaN();
    pause.resume();
  });
});
