import { PassThrough } from 'node:stream';
import { inspect } from 'node:util';
import { Logger, type LoggerService } from '@nestjs/common';
import { utilities, WinstonModule } from 'nest-winston';
import { Logger as NestPinoLogger, PinoLogger } from 'nestjs-pino';
import { describe, expect, it, vi } from 'vitest';
import winston from 'winston';
import { DaemonLogger } from '../module/process/daemon-logger.js';
import { parseDaemonArgs } from '../settings/parse-daemon-args.js';
import { silentLogger } from '../settings/settings.fixture.js';

const error = Object.assign(new Error('the reason'), { code: 'ECONNRESET' });
const EVENT = { event: 'heartbeat-failed', member: 'c2', error };
const TEXT = 'heartbeat-failed member=c2 error="the reason"';
const FIELDS = {
  event: 'heartbeat-failed',
  member: 'c2',
  error: { message: 'the reason', code: 'ECONNRESET', stack: error.stack },
};

const output = new PassThrough({ encoding: 'utf8' });
const written = (): string => String(output.read(output.readableLength));

function pino(): LoggerService {
  const params = { pinoHttp: output };
  return new NestPinoLogger(new PinoLogger(params), params);
}

function winstonWith(format: winston.Logform.Format): LoggerService {
  const transport = new winston.transports.Stream({ stream: output });
  return WinstonModule.createLogger({ format, transports: [transport] });
}

function daemonLogger(logger?: LoggerService): LoggerService {
  return parseDaemonArgs({ stateDir: '/state', version: '1', ...(logger && { logger }) }).logger;
}

it('an error whose properties are getters is written too', () => {
  daemonLogger(pino()).warn({ ...EVENT, error: new DOMException('too late', 'TimeoutError') });
  expect(JSON.parse(written())).toMatchObject({
    error: { name: 'TimeoutError', message: 'too late' },
  });
});

describe.each([
  {
    given: 'to the application',
    added: { msg: 'heartbeat-failed' },
    log(logger: LoggerService, level: 'log' | 'warn' | 'error'): void {
      using _ = vi.spyOn(Logger.prototype, 'localInstance', 'get').mockReturnValue(logger);
      daemonLogger()[level](EVENT);
    },
  },
  {
    given: 'to the daemon',
    added: {},
    log(logger: LoggerService, level: 'log' | 'warn' | 'error'): void {
      daemonLogger(logger)[level](EVENT);
    },
  },
])('a logger that is given $given', ({ log, added }) => {
  const LEVELS = ['log', 'warn', 'error'] as const;

  it.each(LEVELS)('pino writes the message and the error at level %s', (level) => {
    log(pino(), level);
    expect(JSON.parse(written())).toMatchObject({ ...FIELDS, ...added });
  });

  it.each(LEVELS)('winston writes the message and the error at level %s', (level) => {
    log(winstonWith(winston.format.json()), level);
    expect(JSON.parse(written())).toMatchObject({ ...FIELDS, message: TEXT });

    log(winstonWith(utilities.format.nestLike('app', { colors: false })), level);
    expect(written()).toContain(TEXT);
  });

  it('DaemonLogger writes the fields of the event and no others', () => {
    using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    log(new DaemonLogger({ format: 'json' }), 'warn');
    const { context: _context, ...line } = JSON.parse(String(write.mock.lastCall?.[0]));
    expect(line).toEqual({
      ...FIELDS,
      error: { message: 'the reason', code: 'ECONNRESET' },
      level: 'warn',
      time: expect.any(String),
    });
  });

  it('another logger gets an object with the error as an Error', () => {
    const warn = vi.fn<(event: typeof EVENT) => void>();
    log({ ...silentLogger, warn }, 'warn');
    const [event] = warn.mock.lastCall ?? [];
    expect(event).toEqual({ ...EVENT, ...added });
    expect(event?.error).toBeInstanceOf(Error);
    expect(inspect(event)).toBe(inspect(EVENT));
  });
});
