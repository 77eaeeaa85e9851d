/** Tests how errors from every source are reported to a client. */
import { BadRequestException, HttpException, NotFoundException } from '@nestjs/common';
import { DqliteDataSource, DqliteError, SqliteEngine } from '@microcluster/dqlite';
import { EntityNotFoundError, QueryFailedError } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MICROCLUSTER_ERRORS } from './catalog.js';
import { MicroclusterClientError } from './client-error.js';
import { describeError, messageOf, statusOf } from './error-mapping.js';
import { InvalidValueError } from './invalid-value-error.js';
import { MicroclusterError, isMicroclusterError } from './microcluster-error.js';
import { noLeader } from './no-leader.js';
import { ERROR_REASONS } from './reasons.js';
import { specificError } from './specific-error.js';
import { describeUncaught } from './uncaught-error.js';

describe('the catalog', () => {
  it.each(Object.entries(MICROCLUSTER_ERRORS))('%s has a status and a message', (_code, entry) => {
    expect(entry.status).toBeGreaterThanOrEqual(400);
    expect(entry.status).toBeLessThan(600);
    expect(entry.template).not.toBe('');
  });

  it('fills the template and keeps the cause', () => {
    const cause = new Error('deep');
    const error = new MicroclusterError('RECORD_NOT_FOUND', { what: 'CoreTokenRecord' }, { cause });
    expect(error.message).toBe('CoreTokenRecord not found');
    expect(error.status).toBe(404);
    expect(error.cause).toBe(cause);
  });

  it('is recognized by brand, not by class', () => {
    const foreign = Object.assign(new Error('x'), {
      code: 'NOT_READY',
      [Symbol.for('@microcluster/nest/error')]: true,
    });
    expect(isMicroclusterError(foreign)).toBe(true);
    expect(isMicroclusterError(foreign, 'NOT_READY')).toBe(true);
    expect(isMicroclusterError(foreign, 'NOT_FOUND')).toBe(false);
    expect(isMicroclusterError(new Error('NOT_READY'))).toBe(false);
  });
});

const unique = new DqliteError(
  'CONSTRAINT',
  { reason: 'UNIQUE constraint failed: core_token_records.name' },
  { sqliteCode: 2067 },
);

describe.each(['postgres', 'mysql'] as const)('an error with a code of %s', (portedFrom) => {
  it.each([
    [1, 409, 'CONSTRAINT'],
    [null, 400, 'CONSTRAINT'],
    [Number.NaN, 400, 'INVALID_PARAMETER'],
  ])('for the value %s keeps the status %i', async (value, status, code) => {
    const engine = new SqliteEngine({ file: ':memory:' });
    const db = await new DqliteDataSource({ engine, portedFrom }).initialize();
    onTestFinished(() => db.destroy());
    await db.query('CREATE TABLE t (n NOT NULL UNIQUE)');
    const report = await db.query('INSERT INTO t VALUES (1), (?)', [value]).catch(describeUncaught);
    expect(report).toMatchObject({ status, code, visibleTo: 'none' });
  });
});

describe('the reason of an error', () => {
  it.each<[string, unknown]>([
    ['a framework error', noLeader()],
    ['a wrapped error', new Error('outer', { cause: noLeader() })],
    ['a database error', new DqliteError('NO_LEADER', { servers: 'c1', reason: 'no response' })],
    [
      'an error from another member',
      MicroclusterClientError.replied(503, 'no leader', null, undefined, 'NO_LEADER'),
    ],
  ])('is reported for %s', (_what, error) => {
    expect(describeError(error).reason).toBe('NO_LEADER');
  });

  it('refines the code without replacing it', () => {
    const error = specificError('ADDRESS_TAKEN', 'Remote with address "a" exists');
    expect(isMicroclusterError(error, 'FAILED')).toBe(true);
    expect(describeError(error)).toMatchObject({
      status: 500,
      code: 'FAILED',
      reason: 'ADDRESS_TAKEN',
      text: 'Remote with address "a" exists',
    });
    expect(ERROR_REASONS.ADDRESS_TAKEN).toMatch(/^Another member has this address: use a/);
  });

  it('is not forwarded if it describes only the peer that responded', () => {
    const error = MicroclusterClientError.replied(503, 'x', null, undefined, 'NOT_IN_CLUSTER');
    expect(describeError(error)).not.toHaveProperty('reason');
  });

  it('is omitted if the error has none', () => {
    expect(describeError(new MicroclusterError('FAILED', { reason: 'x' }))).not.toHaveProperty(
      'reason',
    );
  });
});

describe('describeError', () => {
  it.each<[string, unknown, number, string]>([
    ['a framework error', new MicroclusterError('NOT_READY', {}), 503, 'Daemon is not ready yet'],
    [
      'a wrapped error',
      new Error('outer: inner', { cause: new MicroclusterError('NOT_READY', {}) }),
      503,
      'outer: inner',
    ],
    ['a unique violation', unique, 409, 'UNIQUE constraint failed: core_token_records.name'],
    [
      'a unique violation through TypeORM',
      new QueryFailedError('INSERT', [], unique),
      409,
      'UNIQUE constraint failed: core_token_records.name',
    ],
    ['an HttpException', new NotFoundException('no such item'), 404, 'no such item'],
    [
      'several messages',
      new BadRequestException(['a is short', 'b is long']),
      400,
      'a is short; b is long',
    ],
    ['an HttpException with an object', new HttpException({ error: 'teapot' }, 418), 418, 'teapot'],
    [
      'an invalid value',
      new InvalidValueError('Invalid Control: name must be text.'),
      400,
      'Invalid Control: name must be text.',
    ],
    [
      'a missing file',
      Object.assign(new Error('ENOENT: /secret'), { code: 'ENOENT' }),
      404,
      'Not Found',
    ],
    [
      'a file without permission',
      Object.assign(new Error('EACCES: /secret'), { code: 'EACCES' }),
      403,
      'Forbidden',
    ],
    ['anything else', new Error('disk on fire'), 500, 'disk on fire'],
    [
      'a programming error',
      new TypeError('x is not a function'),
      500,
      'Internal server error; see the log of this member for details',
    ],
    [
      'no error at all',
      'thrown text',
      500,
      'Internal server error; see the log of this member for details',
    ],
  ])('maps %s', (_what, error, status, text) => {
    expect([statusOf(error), messageOf(error)]).toEqual([status, text]);
  });

  it('maps an entity that was not found', () => {
    expect(statusOf(new EntityNotFoundError('Item', { id: 1 }))).toBe(404);
  });

  it('maps a missing leader and a closed database to 503, an unknown outcome to 500', () => {
    expect(statusOf(new DqliteError('NO_LEADER', { servers: 'x', reason: 'y' }))).toBe(503);
    expect(statusOf(new DqliteError('NOT_OPEN', { what: 'The database' }))).toBe(503);
    expect(statusOf(new DqliteError('OUTCOME_UNKNOWN', { address: 'x', reason: 'y' }))).toBe(500);
  });

  it('sets isDefect only for unexpected errors, and handles a cycle of causes', () => {
    expect(describeError(new MicroclusterError('NOT_FOUND', {})).isDefect).toBe(false);
    const cycle = new Error('round');
    cycle.cause = cycle;
    expect(describeError(cycle)).toMatchObject({ status: 500, isDefect: true });
  });
});
