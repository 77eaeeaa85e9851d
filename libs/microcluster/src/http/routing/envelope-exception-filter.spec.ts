/** What the client receives, and what is logged, when a handler throws. */
import { readFile } from 'node:fs/promises';
import { Controller, Get, Logger, NotFoundException } from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { DqliteError } from '@microcluster/dqlite';
import { EntityNotFoundError, QueryFailedError } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { injectAs } from '../../test-support/inject-as.js';
import { AllowUntrusted, CoreApi } from '../access/decorators.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';

/** The error that the handler throws. */
let escaping: unknown;

@CoreApi()
@AllowUntrusted()
@Controller('volumes')
class Volumes {
  @Get() list() {
    throw escaping;
  }
}

let daemon: TestDaemon;
let logged: string[];

beforeEach(async () => {
  logged = [];
  const keep = (level: string) => (message: unknown, stack?: unknown) => {
    logged.push(`${level} ${String(message)}${stack === undefined ? '' : `\n${String(stack)}`}`);
  };
  vi.spyOn(Logger.prototype, 'error').mockImplementation(keep('error'));
  vi.spyOn(Logger.prototype, 'warn').mockImplementation(keep('warn'));
  daemon = await TestDaemon.create({
    controllers: [Volumes],
    providers: [{ provide: APP_FILTER, useClass: EnvelopeExceptionFilter }],
  });
});
afterEach(async () => {
  vi.restoreAllMocks();
  await daemon.close();
});

/** The status, message and code that a client receives when the handler throws `error`. */
async function responseTo(error: unknown, caller: 'trusted' | 'untrusted'): Promise<unknown[]> {
  escaping = error;
  const origin = { listener: 'core', caller: { trusted: caller === 'trusted' } };
  const response = await injectAs(daemon.adapter, origin, { url: '/volumes?token=secret' });
  const { error: text }: { error?: string } = response.json();
  return [response.statusCode, text, response.headers['x-microcluster-error']];
}

const missingFile: unknown = await readFile('/secret').catch((error: unknown) => error);
const failure = (fields: object) => Object.assign(new Error('of a library'), fields);
const failedQuery = (error: Error) => new QueryFailedError('SELECT owner', ['a parameter'], error);

describe('an application error', () => {
  it.each<[string, unknown, string]>([
    ['a missing file', missingFile, 'ENOENT'],
    ['a permission error', failure({ code: 'EACCES' }), 'of a library'],
    ['an error with a status', failure({ status: 404 }), 'of a library'],
    ['a thrown string', 'thrown text', 'thrown text'],
    ['a missing entity', new EntityNotFoundError('Volume', { owner: 'o' }), '"owner": "o"'],
    [
      'an invalid statement',
      failedQuery(new DqliteError('SQL', { address: '/state/db', reason: 'no such table: x' })),
      'no such table: x',
    ],
  ])('becomes a 500 without details and is logged once: %s', async (_what, error, detail) => {
    expect((await responseTo(error, 'trusted')).slice(0, 2)).toEqual([
      500,
      'Internal server error',
    ]);
    expect(logged).toEqual([expect.stringContaining('error GET /volumes failed: ')]);
    expect(logged[0]).toContain(detail);
  });

  it('is logged with the stacks of its causes, but without query parameters', async () => {
    const query = failedQuery(new DqliteError('SQL', { address: 'a', reason: 'b' }));
    await responseTo(new Error('outer', { cause: query }), 'trusted');
    const stacks = logged.join().match(/^(?:caused by )?\w*Error: .*\n +at /gm);
    expect(stacks).toHaveLength(3);
    expect(logged.join()).not.toMatch(/a parameter|token/);
  });
});

describe('a framework error', () => {
  const members = '10.0.0.1:9000';
  const noLeader = `No leader was found among ${members} (refused); check that a majority of the voters is running and reachable from this machine`;

  it.each<[string, Error, number, string, string, string]>([
    [
      'without a leader',
      failedQuery(new DqliteError('NO_LEADER', { servers: members, reason: 'refused' })),
      503,
      'NO_LEADER',
      noLeader,
      'Service Unavailable',
    ],
    [
      'on a full disk',
      new MicroclusterError('DISK_FULL', { directory: '/state', free: 1, minimum: 64 }),
      507,
      'DISK_FULL',
      'The file system of /state has only 1 MiB left, of which 64 MiB are kept free, so writes are rejected; delete what is not needed, or enlarge it',
      'Insufficient Storage',
    ],
    [
      "on the leader's full disk",
      failedQuery(new DqliteError('DISK_FULL', { address: members })),
      507,
      'DISK_FULL',
      `The write does not fit on the disk of the leader at ${members}; free space there, or change fewer rows in one transaction`,
      'Insufficient Storage',
    ],
    [
      'that the application has wrapped',
      new Error('outer', { cause: new MicroclusterError('NOT_READY', {}) }),
      503,
      'NOT_READY',
      'Daemon is not ready yet',
      'Service Unavailable',
    ],
    [
      'about another member',
      MicroclusterClientError.local('UNREACHABLE', `${members} cannot be reached`),
      503,
      'UNREACHABLE',
      `${members} cannot be reached`,
      'Service Unavailable',
    ],
    [
      'that repeats the message of another error',
      new MicroclusterError('FAILED', { reason: 'ENOENT /secret' }, { status: 404 }),
      404,
      'FAILED',
      'ENOENT /secret',
      'Not Found',
    ],
    [
      'that has an unknown write outcome',
      new DqliteError('OUTCOME_UNKNOWN', { address: members, reason: 'cut' }),
      500,
      'OUTCOME_UNKNOWN',
      `The write sent to ${members} may or may not have been committed (cut); check before you retry it`,
      'Internal server error',
    ],
    [
      'about the requested resource',
      new MicroclusterError('RECORD_NOT_FOUND', { what: 'Cluster member "c9"' }),
      404,
      'RECORD_NOT_FOUND',
      'Cluster member "c9" not found',
      'Cluster member "c9" not found',
    ],
    [
      'about the client input',
      new InvalidValueError('The name must be text'),
      400,
      'BAD_REQUEST',
      'The name must be text',
      'The name must be text',
    ],
    [
      'about a duplicate',
      failedQuery(new DqliteError('CONSTRAINT', { reason: 'volumes.name' }, { sqliteCode: 2067 })),
      409,
      'CONSTRAINT',
      'Conflict',
      'Conflict',
    ],
    [
      'about another constraint',
      failedQuery(new DqliteError('CONSTRAINT', { reason: 'volumes.name' })),
      400,
      'CONSTRAINT',
      'Bad Request',
      'Bad Request',
    ],
    [
      'about a value that cannot be stored',
      failedQuery(new DqliteError('INVALID_PARAMETER', { position: 1, reason: 'it is an object' })),
      400,
      'INVALID_PARAMETER',
      'Bad Request',
      'Bad Request',
    ],
    [
      'about a missed row count',
      new DqliteError('UNEXPECTED_ROW_COUNT', { index: 0, expected: 1, actual: 0 }),
      409,
      'UNEXPECTED_ROW_COUNT',
      'Conflict',
      'Conflict',
    ],
  ])('%s has its status and code', async (_what, error, status, code, trusted, untrusted) => {
    expect(await responseTo(error, 'trusted')).toEqual([status, trusted, code]);
    expect(await responseTo(error, 'untrusted')).toEqual([status, untrusted, code]);
  });

  it('is logged in one line if its message was hidden from the client', async () => {
    const outage = new DqliteError('NO_LEADER', { servers: members, reason: 'refused' });
    await responseTo(outage, 'trusted');
    await responseTo(new MicroclusterError('RECORD_NOT_FOUND', { what: 'It' }), 'untrusted');
    expect(logged).toEqual([]);
    await responseTo(outage, 'untrusted');
    expect(logged).toEqual([`warn GET /volumes failed with status 503: ${noLeader}`]);
  });
});

it.each([
  ['an HttpException', new NotFoundException('no such volume'), 404, 'no such volume'],
  ['http-errors', failure({ status: 410, statusCode: 410, expose: true }), 410, 'of a library'],
  [
    'http-errors with expose: false',
    failure({ status: 502, statusCode: 502, expose: false }),
    502,
    'Bad Gateway',
  ],
])('an HTTP error keeps its status and message: %s', async (_what, error, status, text) => {
  expect(await responseTo(error, 'untrusted')).toEqual([status, text, undefined]);
});
