/** Tests the application on the embedded engine, without a cluster. */
import { Test, inject } from '@microcluster/testing';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterEach, describe, expect, it } from 'vitest';
import { AppModule } from './app.module.js';

let app: NestFastifyApplication;

async function start(bootstrap: boolean): Promise<void> {
  const module = await Test.createTestingModule({ imports: [AppModule] }, { bootstrap }).compile();
  app = module.createNestApplication<NestFastifyApplication>();
  await app.init();
}

afterEach(async () => {
  await app.close();
});

describe('before the bootstrap', () => {
  it('serves only the setup endpoint, and only on the control socket', async () => {
    await start(false);
    const setup = await app.inject('/1.0/setup');
    expect(setup.json().metadata).toEqual({ version: '1.0.0', isMember: false });
    expect((await app.inject('/1.0/notes')).statusCode).toBe(503);
    expect((await inject(app, { listener: 'core', url: '/1.0/setup' })).statusCode).toBe(404);
  });
});

describe('after the bootstrap', () => {
  it('starts with a welcome note and stores new notes', async () => {
    await start(true);
    await app.inject({ method: 'POST', url: '/1.0/notes', payload: { text: 'milk' } });
    const notes = await app.inject('/1.0/notes');
    expect(notes.json().metadata).toEqual([
      { id: 1, text: 'Welcome' },
      { id: 2, text: 'milk' },
    ]);
  });

  it('rejects an empty note and an untrusted client', async () => {
    await start(true);
    const empty = await app.inject({ method: 'POST', url: '/1.0/notes', payload: { text: '' } });
    expect(empty.statusCode).toBe(400);
    const untrusted = { listener: 'core', peer: 'untrusted', url: '/1.0/notes' } as const;
    expect((await inject(app, untrusted)).statusCode).toBe(403);
  });

  it('serves the note count to any client on the reports server', async () => {
    await start(true);
    const count = await inject(app, { listener: 'reports', url: '/reports/count' });
    expect(count.json().metadata).toEqual({ notes: 1 });
    expect((await inject(app, { listener: 'core', url: '/reports/count' })).statusCode).toBe(404);
  });
});
