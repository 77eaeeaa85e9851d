/** Passes the daemon's events to any Nest logger in a form that it can write without loss. */
import { inspect } from 'node:util';
import type { LoggerService } from '@nestjs/common';
import { fieldsOf, ORIGINAL_EVENT, textOf } from './log-fields.js';

type Level = 'log' | 'error' | 'warn' | 'debug' | 'verbose' | 'fatal';

export interface EventLoggerOptions {
  /** Omits the enumerable `msg` field, for a logger that consumes the events as data. Default `false`. */
  readonly exactFields?: boolean;
}

/** Wraps `logger`. Messages other than events are passed on unchanged. */
export function eventLogger(
  logger: Partial<Pick<LoggerService, Level>>,
  options: EventLoggerOptions = {},
): LoggerService {
  const at =
    (level: Level) =>
    (message: unknown, ...params: unknown[]): void => {
      logger[level]?.(portable(message, options), ...params);
    };
  return {
    log: at('log'),
    error: at('error'),
    warn: at('warn'),
    debug: at('debug'),
    verbose: at('verbose'),
    fatal: at('fatal'),
  };
}

/**
 * One shape serves all loggers, because with `bufferLogs` the logger is not known until after the event. pino copies the
 * enumerable fields and takes `msg` as the message. winston reads `message`.
 */
function portable(message: unknown, { exactFields = false }: EventLoggerOptions): unknown {
  const fields = fieldsOf(message);
  if (fields === undefined) return message;
  const original = Object.fromEntries(fields);
  const entries = fields.map(([name, value]) => [
    name,
    value instanceof Error ? withToJson(value) : value,
  ]);
  return Object.defineProperties(
    { ...Object.fromEntries(entries), ...(!exactFields && { msg: original['event'] }) },
    {
      message: { value: textOf(fields, false), writable: true, configurable: true },
      [ORIGINAL_EVENT]: { value: original },
      [inspect.custom]: { value: () => original },
    },
  );
}

/** JSON omits an error's message and stack. Returns a copy with `toJSON`, because the error may be the application's. */
function withToJson(error: Error): Error {
  const { name, message, stack } = error;
  const json = { name, message, ...('code' in error && { code: error.code }), stack };
  const properties: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(error);
  // These may be getters that work only on the original, as in a DOMException.
  for (const [key, value] of Object.entries({ ...json, toJSON: () => json })) {
    const enumerable = properties[key]?.enumerable ?? false;
    properties[key] = { value, enumerable, writable: true, configurable: true };
  }
  const copy = Object.defineProperties(new Error(), properties);
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(error));
}
