import { Logger } from '@nestjs/common';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { DaemonLogger, type DaemonLoggerOptions } from './daemon-logger.js';

afterEach(() => {
  vi.restoreAllMocks();
});

/** What a logger writes to standard output and standard error. */
function written(options: DaemonLoggerOptions, use: (logger: DaemonLogger) => void): string {
  const out: string[] = [];
  const keep = (text: string | Uint8Array) => {
    out.push(String(text));
    return true;
  };
  const writes = [
    vi.spyOn(process.stdout, 'write').mockImplementation(keep),
    vi.spyOn(process.stderr, 'write').mockImplementation(keep),
  ];
  use(new DaemonLogger(options));
  for (const write of writes) write.mockRestore();
  return out.join('');
}

const failure = {
  event: 'heartbeat-failed',
  member: 'c3',
  id: 2n ** 63n,
  why: 'two words',
  nothing: undefined,
  error: Object.assign(new Error('no route\nat all'), { code: 'EHOSTUNREACH' }),
};

describe('the text format', () => {
  it('writes an event and its fields on one line', () => {
    const text = written({}, (logger) => {
      logger.warn(failure);
    });
    expect(text.split('\n')).toHaveLength(2);
    expect(text).toContain(
      'heartbeat-failed member=c3 id=9223372036854775808 why="two words" error="no route\\nat all"',
    );
  });

  it("shows Nest's startup details only at the debug level", () => {
    const use = (logger: DaemonLogger) => logger.log('Mapped {/x, GET} route', 'RouterExplorer');
    expect(written({}, use)).toBe('');
    expect(written({ level: 'debug' }, use)).toContain('Mapped {/x, GET} route');
  });
});

describe('the JSON format', () => {
  const record = (level: DaemonLoggerOptions['level'], use: (logger: DaemonLogger) => void) => {
    const text = written({ format: 'json', ...(level && { level }) }, use);
    expect(text).toMatch(/^\{.*\}\n$/);
    const parsed: unknown = JSON.parse(text);
    return parsed;
  };

  it('has the fields of an event', () => {
    expect(record('info', (logger) => logger.warn(failure))).toEqual({
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
      level: 'warn',
      event: 'heartbeat-failed',
      member: 'c3',
      id: '9223372036854775808',
      why: 'two words',
      error: { message: 'no route\nat all', code: 'EHOSTUNREACH' },
    });
  });

  it('has the message and context of other log entries', () => {
    expect(record('info', (logger) => logger.log('Saved 3 items', 'Items'))).toMatchObject({
      level: 'info',
      context: 'Items',
      message: 'Saved 3 items',
    });
  });

  it("includes an error's stack at the debug level, and an explicitly logged stack always", () => {
    const stack = 'Error: lost\n    at here';
    const line = record('info', (logger) => logger.error('lost', stack, 'Items'));
    expect(line).toMatchObject({ level: 'error', message: 'lost', context: 'Items', stack });
    const { error } = failure;
    const debugged = record('debug', (logger) => logger.error({ event: 'lost', error }));
    expect(debugged).toMatchObject({ error: { stack: expect.stringContaining('at ') } });
  });

  it('never lets a field replace the level or the time', () => {
    const line = record('info', (logger) => logger.log({ event: 'x', level: 'none', time: 0 }));
    expect(line).toMatchObject({ level: 'info', time: expect.any(String) });
  });

  it("also works through Nest's Logger", () => {
    const line = record('info', (logger) => {
      Logger.overrideLogger(logger);
      new Logger('Daemon').log({ event: 'life-cycle', to: 'ready' });
      Logger.overrideLogger(false);
    });
    expect(line).toMatchObject({ context: 'Daemon', event: 'life-cycle', to: 'ready' });
  });
});

describe.each(['text', 'json'] as const)('untrusted text in the %s format', (format) => {
  const text = 'x\n[Nest] forged\r\u001B[31m\u007F\u0085\u009B\u2028\u2029\u202E';

  it.each<[string, [unknown, ...unknown[]]]>([
    ['a message', [text]],
    ['a lazy message', [() => text]],
    ['a context', ['failed', text]],
    ['a stack', ['failed', `[Nest] forged${text}`, 'Jobs']],
    ['an error', [new Error(text, { cause: new Error(text) })]],
    ['an object', [{ [text]: text }]],
    ['a parameter', ['failed', { text, error: new Error(text) }]],
    ['an event', [{ event: text, [text]: '\u001B[31m', error: new Error(text) }]],
  ])('cannot forge an entry from %s', (_, args) => {
    const output = written({ format }, (logger) => logger.error(...args));
    expect(output).toContain('forged');
    expect(output).not.toMatch(/\n\s*\[Nest\]|(?!\n)[\p{Cc}\u2028-\u202e]/u);
  });
});

it('keeps the frames of a stack on their own lines, and the value of escaped JSON', () => {
  const [message, stack] = ['a\n\u009B', 'Error: lost\n    at here (file.js:1:1)'];
  const use = (logger: DaemonLogger) => logger.error(message, stack, 'Jobs');
  expect(written({}, use)).toContain(`a\\n\\u009b\n  | ${stack}\n`);
  expect(JSON.parse(written({ format: 'json' }, use))).toMatchObject({ message, stack });
});
