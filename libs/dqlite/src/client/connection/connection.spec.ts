/** The connection against servers that violate the protocol, disconnect or never respond. */
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { response, wireValue } from '../../wire/server-side.fixture.js';
import { scriptedServer } from '../scripted-server.fixture.js';
import { DqliteConnection } from './connection.js';

const [OPEN, EXEC_SQL, QUERY_SQL] = [3, 8, 9];

/** Responds to the requests that open a database, and passes later requests to `rest`. */
const openThen =
  (rest: (type: number) => Buffer | undefined) =>
  (type: number, count: number): Buffer | undefined => {
    if (type === OPEN) return response.database();
    if (count === 2 || count === 4) return response.rows(['z'], [[wireValue.null()]]);
    if (count === 3) return response.result(0n, 0);
    return rest(type);
  };

describe('a connection', () => {
  it('is closed if the node has ended the stream before the dial returns it', async () => {
    const [stream, node] = duplexPair();
    node.end();
    await once(stream.resume(), 'end');

    const connection = await DqliteConnection.connect({ address: 'n1', dial: async () => stream });

    await expect(connection.leader()).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  });

  it('warms up before the first statement (rule 3)', async () => {
    const types: number[] = [];
    await using server = await scriptedServer((type, count) => {
      types.push(type);
      return openThen(() => response.result(1n, 1))(type, count);
    });
    const connection = await server.connect();
    await connection.open('test');

    expect(types).toEqual([OPEN, QUERY_SQL, EXEC_SQL, QUERY_SQL]);
    connection.close();
  });

  it.each([
    ['old', 100n, 'another row available'],
    ['new', 1n, 'rows yielded when none expected for EXEC request'],
  ])('resends a pragma as a query if it returns rows on %s servers', async (_, code, text) => {
    const types: number[] = [];
    await using server = await scriptedServer(
      openThen((type) => {
        types.push(type);
        return type === EXEC_SQL
          ? response.failure(code, text)
          : response.rows(['cache_size'], [[wireValue.integer(5n)]]);
      }),
    );
    const connection = await server.connect();
    await connection.open('test');

    await expect(connection.exec('PRAGMA cache_size = 5')).resolves.toBeDefined();
    expect(types).toEqual([EXEC_SQL, QUERY_SQL]);
    connection.close();
  });

  it('rejects the pinned engine of 0.6, which ignores request chains', async () => {
    const version = response.rows(['version'], [[wireValue.text('1')]]);
    await using server = await scriptedServer(openThen(() => version));
    const connection = await server.connect();
    await connection.open('test');

    await expect(connection.identifyEngine({})).rejects.toMatchObject({ code: 'LEADER_TOO_OLD' });
    connection.close();
  });

  it('aborts an endless result at its first empty part (rule 12)', async () => {
    const endless = response.rows(['x'.repeat(5000)], [], false);
    await using server = await scriptedServer(
      openThen(() => Buffer.concat([endless, endless, endless])),
    );
    const connection = await server.connect();
    await connection.open('test');

    await expect(connection.query('SELECT 1 AS x')).rejects.toMatchObject({
      code: 'COLUMN_HEADER_TOO_LARGE',
    });
    expect(connection.closed).toBe(true);
  });

  it.each([
    ['a message without a body', Buffer.alloc(8)],
    ['an unknown type', Buffer.from('01000000630000000000000000000000', 'hex')],
    ['a response of the wrong type', response.welcome()],
    ['random bytes', Buffer.from('f00dfacef00dfacef00dfacef00dface', 'hex')],
  ])('closes after %s', async (_, bytes) => {
    await using server = await scriptedServer(() => bytes);
    const connection = await server.connect();

    await expect(connection.leader({ deadlineMs: 60_000 })).rejects.toMatchObject({
      code: 'PROTOCOL',
    });
    expect(connection.closed).toBe(true);
  });

  it('closes after an unsolicited response', async () => {
    const extra = Buffer.concat([response.server(1n, 'a:1'), response.empty()]);
    await using server = await scriptedServer(() => extra);
    const connection = await server.connect();
    await connection.leader();

    await expect(connection.leader()).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  });

  it('reports an unknown outcome only if it is lost after a write was sent (rule 8)', async () => {
    await using server = await scriptedServer((type, count, socket) => {
      if (count > 4) socket.destroy();
      return openThen(() => undefined)(type, count);
    });
    const writer = await server.connect();
    await writer.open('test');
    await expect(writer.exec('INSERT INTO t VALUES (1)')).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      outcome: 'unknown',
      retry: 'none',
    });
    await expect(writer.exec('INSERT INTO t VALUES (2)')).rejects.toMatchObject({
      code: 'CONNECTION_LOST',
      outcome: 'not-executed',
    });
  });

  it('reports a lost read as retryable', async () => {
    await using server = await scriptedServer((_type, _count, socket) => {
      socket.destroy();
      return undefined;
    });
    const reader = await server.connect();

    await expect(reader.cluster()).rejects.toMatchObject({
      code: 'CONNECTION_LOST',
      retry: 'other-node',
      outcome: 'not-executed',
    });
  });

  it('closes when a request times out, and does not send the request queued behind it', async () => {
    await using server = await scriptedServer(() => undefined);
    const connection = await server.connect();
    const first = connection.leader({ deadlineMs: 30 });
    const second = connection.leader({ deadlineMs: 60_000 });

    await expect(first).rejects.toMatchObject({ code: 'TIMEOUT' });
    await expect(second).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
    await expect.poll(() => server.requests()).toBe(1);
  });

  it('drops a canceled request from the queue and sends the others', async () => {
    let reply: (() => void) | undefined;
    await using server = await scriptedServer((_type, count, socket) => {
      if (count > 1) return response.server(2n, 'b:2');
      reply = () => socket.write(response.server(1n, 'a:1'));
      return undefined;
    });
    const connection = await server.connect();
    const cancel = new AbortController();
    const first = connection.leader();
    const second = connection.leader({ signal: cancel.signal });
    const third = connection.leader();
    cancel.abort();

    await expect(second).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-executed' });
    await expect.poll(() => reply).toBeDefined();
    reply?.();
    await expect(first).resolves.toMatchObject({ address: 'a:1' });
    await expect(third).resolves.toMatchObject({ address: 'b:2' });
    expect(server.requests()).toBe(2);
    connection.close();
  });

  it('closes to cancel a write that was sent, and reports an unknown outcome', async () => {
    const cancel = new AbortController();
    await using server = await scriptedServer(
      openThen(() => {
        cancel.abort();
        return undefined;
      }),
    );
    const connection = await server.connect();
    await connection.open('test');

    await expect(
      connection.exec('DELETE FROM t', [], { signal: cancel.signal }),
    ).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', cause: { code: 'ABORTED' } });
    expect(connection.closed).toBe(true);
  });

  it.each([
    [10_250, 'not leader', 'NOT_LEADER'],
    [12, 'no database opened', 'NOT_LEADER'],
    [7, 'no more rows available', 'NOT_LEADER'],
    [0, 'empty statement', 'LEADERSHIP_LOST'],
  ])(
    'closes after %i %j, which indicates a leader change (rule 10)',
    async (code, text, expected) => {
      await using server = await scriptedServer(
        openThen(() => response.failure(BigInt(code), text)),
      );
      const connection = await server.connect();
      await connection.open('test');

      await expect(connection.query('SELECT 1')).rejects.toMatchObject({ code: expected });
      expect(connection.closed).toBe(true);
    },
  );

  it('rejects with NOT_OPEN before a database is open, and with CLOSED after close()', async () => {
    await using server = await scriptedServer(() => undefined);
    const connection = await server.connect();

    await expect(connection.exec('SELECT 1')).rejects.toMatchObject({ code: 'NOT_OPEN' });
    await expect(connection.open('../x')).rejects.toMatchObject({ code: 'INVALID_DATABASE_NAME' });
    connection.close();
    connection.close();
    await expect(connection.leader()).rejects.toMatchObject({ code: 'CLOSED' });
  });
});
