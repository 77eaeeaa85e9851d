/** The documents feature of `microd --services`, and the commands that the services add to `microctl`. */
import { once } from 'node:events';
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const DOCUMENTS = '/1.0/documents';
const TIMEOUT_MS = 120_000;
/** The polls that start `microctl` are too expensive for the default interval. */
const SLOWLY = { interval: 250 };

let cluster: DaemonCluster;
let c1: Daemon;
let c2: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.form(2, { args: ['--services'] });
  [c1, c2] = [cluster.member(1), cluster.member(2)];
});

afterAll(() => cluster.close());

async function send(
  { socketPath }: Daemon,
  options: RequestOptions,
  body?: string | Buffer,
): Promise<IncomingMessage> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const outgoing = request({ socketPath, agent: false, signal, ...options });
  outgoing.on('error', () => undefined).end(body);
  const [response] = await once(outgoing, 'response');
  return response;
}

/** Uploads to c1. @returns the id of the job */
async function upload(name: string, content: string): Promise<string> {
  const headers = { 'content-type': 'text/plain' };
  const path = `${DOCUMENTS}/files/${name}`;
  const response = await send(c1, { method: 'PUT', path, headers }, content);
  const body = await text(response);
  expect(response.statusCode, body).toBe(200);
  return JSON.parse(body).metadata.jobId;
}

/** Returns a function that returns the last event of the member's live list. */
async function watch(member: Daemon): Promise<() => unknown> {
  const response = await send(member, { path: `${DOCUMENTS}/live` });
  onTestFinished(() => void response.destroy());
  let last: unknown;
  createInterface({ input: response })
    .on('line', (line) => {
      if (line.startsWith('data: ')) last = JSON.parse(line.slice('data: '.length));
    })
    .on('error', () => undefined);
  return () => last;
}

/** Runs a listing command on c2. */
async function rows(...command: string[]): Promise<Record<string, unknown>[]> {
  return JSON.parse(await c2.control(...command, '--format', 'json'));
}

const including = (fields: object): unknown => expect.objectContaining(fields);

describe('a document', () => {
  it('that is not UTF-8 is rejected', async () => {
    const headers = { 'content-type': 'text/plain' };
    const path = `${DOCUMENTS}/files/latin1.txt`;
    const response = await send(c1, { method: 'PUT', path, headers }, Buffer.from('é', 'latin1'));
    expect([response.statusCode, await text(response)]).toEqual([
      400,
      expect.stringContaining('UTF-8'),
    ]);
  });

  it('that is uploaded to one member is counted, listed live and served by another', async () => {
    const list = await watch(c2);
    await expect.poll(list).toEqual([]);

    await upload('a.txt', 'one two thrée');

    await expect.poll(list).toMatchObject([{ name: 'a.txt', bytes: 14, words: 3 }]);
    const path = `${DOCUMENTS}/files/a.txt`;
    const whole = await send(c2, { path });
    expect(await text(whole)).toBe('one two thrée');
    const part = await send(c2, { path, headers: { range: 'bytes=4-6' } });
    expect([part.statusCode, await text(part)]).toEqual([206, 'two']);
    const cached = await send(c2, { path, headers: { 'if-none-match': whole.headers.etag } });
    expect([cached.statusCode, await text(cached)]).toEqual([304, '']);
    expect((await c2.requestTls(c1, 'GET', path)).text).toBe('one two thrée');
    expect((await c2.requestTls(undefined, 'GET', path)).status).toBe(403);
  });

  it.each([
    ['GET', 'missing.txt', undefined, 404, 'does not exist'],
    ['PUT', 'b.txt', { text: 'JSON' }, 400, 'text/plain'],
    ['GET', 'a%20b', undefined, 400, 'letters, digits'],
  ])('rejects %s of %s', async (method, name, body, status, error) => {
    expect(await c1.request(method, `${DOCUMENTS}/files/${name}`, body)).toMatchObject({
      status,
      error: expect.stringContaining(error),
    });
  });
});

describe('microctl', () => {
  it('queue pauses a queue, and retries a failed job', async () => {
    const id = await upload('b.txt', 'binary\0');
    await expect
      .poll(() => rows('queue', 'list', 'count-words', '--state', 'failed'), SLOWLY)
      .toMatchObject([{ id, error: 'The document "b.txt" is binary' }]);

    await c2.control('queue', 'pause', 'count-words');
    await upload('b.txt', 'text');
    expect(await c2.control('queue', 'retry', id)).toBe(`Retrying the job ${id}\n`);
    expect(await rows('queue', 'list')).toMatchObject([
      { name: 'count-words', paused: true, waiting: 2, failed: 0 },
    ]);

    expect(await c2.control('queue', 'list')).toMatch(/\| count-words +\|/);
    expect(await c2.control('queue', 'list', 'count-words', '--state', 'failed')).toBe('');

    await c2.control('queue', 'resume', 'count-words');
    await expect
      .poll(() => rows('queue', 'list', 'count-words'), SLOWLY)
      .toContainEqual(including({ id, state: 'completed' }));
  });

  it('locks breaks the lock of a stalled job, which is then retried', async () => {
    const list = await watch(c1);
    const id = await upload('c.txt?stallMs=600000', 'one two');
    await expect
      .poll(() => c2.control('locks', 'list'), SLOWLY)
      .toMatch(/\| document:c\.txt +\| c[12] /);
    // A short lease could expire on a busy machine before the test breaks it.
    expect(await rows('locks', 'list')).toContainEqual(
      including({ name: 'document:c.txt', ttlMs: 60_000 }),
    );

    expect(await c2.control('locks', 'break', 'document:c.txt', '--yes')).toContain('Broke');

    await expect.poll(list).toContainEqual(including({ name: 'c.txt', words: 2 }));
    expect(JSON.parse(await c2.control('queue', 'show', id)).attempts).toBeGreaterThan(1);
  });

  it('jobs pauses a scheduled job, and runs it on request', async () => {
    await c1.control('jobs', 'pause', 'summarize');
    expect(await rows('jobs', 'list')).toMatchObject([
      { name: 'summarize', schedule: 'every 1000 ms', state: 'paused', next: null },
    ]);

    await c2.control('jobs', 'run', 'summarize');

    await expect
      .poll(() => rows('jobs', 'history', 'summarize', '--limit', '1'), SLOWLY)
      .toMatchObject([{ manual: true, member: 'c2', outcome: 'finished' }]);
    const { metadata } = await c1.request('GET', `${DOCUMENTS}/summaries`);
    expect(metadata).toContainEqual(including({ documents: 3, words: 6 }));
  });

  it.each([
    ['jobs run summarise', '"summarise"'],
    ['jobs history summarize --limit many', 'limit'],
    ['queue list count-words --state lost', 'must be delayed, waiting, active'],
    ['queue run 42', 'The job 42 does not exist'],
    ['locks break document:a.txt --yes', 'is not held'],
  ])('rejects %s', async (command, message) => {
    expect(await c2.tryControl(...command.split(' '))).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining(message),
    });
  });
});

it('the live list shows a change that an operator makes with SQL', async () => {
  const list = await watch(c2);

  await c2.control('sql', 'UPDATE documents SET bytes = 7');

  await expect.poll(list).toContainEqual(including({ bytes: 7 }));
});

it('a member shuts down gracefully while a client follows the live list', async () => {
  await expect.poll(await watch(c2)).toHaveLength(3);
  expect(await c2.stop(), await c2.log()).toEqual({ code: 0, signal: null });
});

it('without --services, microd has neither the routes nor the tables', async () => {
  await using plain = await DaemonCluster.form(1);
  const member = plain.member(1);

  expect((await member.request('GET', DOCUMENTS)).status).toBe(404);
  const schema = await member.control('sql', 'SELECT name FROM sqlite_master');
  expect(schema).toContain('items');
  expect(schema).not.toMatch(/\b(cluster_|document)/);
});
