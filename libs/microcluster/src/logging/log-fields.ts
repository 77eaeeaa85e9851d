/** Formats the fields of a log event as text or as JSON. */
import { escapeControls } from './escape-controls.js';

/** An event and its fields, in the order in which they were given. */
type Fields = readonly (readonly [name: string, value: unknown])[];

/** Maps Nest's level names to the names that log collectors expect. */
const LEVEL_NAMES: Readonly<Record<string, string>> = { log: 'info' };

/** The key under which `eventLogger` keeps the original event after adapting it for other loggers. */
export const ORIGINAL_EVENT = Symbol('original event');

/** The fields of an event, or `undefined` if the message is not an event. */
export function fieldsOf(message: unknown): Fields | undefined {
  if (typeof message !== 'object' || message === null || !('event' in message)) return undefined;
  const event = ORIGINAL_EVENT in message ? Object(message[ORIGINAL_EVENT]) : message;
  return Object.entries(event).filter(([, value]) => value !== undefined);
}

/** `event name=value ...`, always one line. */
export function textOf(fields: Fields, showStacks: boolean): string {
  const event = fields.find(([name]) => name === 'event')?.[1];
  const rest = fields
    .filter(([name]) => name !== 'event')
    .map(([name, value]) => ` ${name}=${textValue(value, showStacks)}`);
  return escapeControls(`${String(event)}${rest.join('')}`);
}

/**
 * Formats a record as one line of JSON: `time`, `level` and `context`, followed by the event's fields or by `message`.
 * An event field never overwrites one of the first three.
 */
export function jsonOf(record: Readonly<Record<string, unknown>>, showStacks: boolean): string {
  const { level, timestamp, context, message, pid: _pid, stack, error, ...rest } = record;
  const line = new Map<string, unknown>([
    ['time', new Date(Number(timestamp)).toISOString()],
    ['level', LEVEL_NAMES[String(level)] ?? level],
  ]);
  if (context !== undefined) line.set('context', context);
  const fields = fieldsOf(message) ?? [['message', message] as const];
  for (const [name, value] of [...fields, ...Object.entries(rest)]) {
    if (!line.has(name)) line.set(name, value);
  }
  if (error !== undefined && !line.has('error')) line.set('error', error);
  if (stack !== undefined) line.set('stack', stack);
  const json = JSON.stringify(Object.fromEntries(line), (_name, value: unknown) =>
    jsonValue(value, showStacks),
  );
  return escapeControls(json);
}

function textValue(value: unknown, showStacks: boolean): string {
  if (value instanceof Error) {
    return JSON.stringify(showStacks ? (value.stack ?? value.message) : value.message);
  }
  if (typeof value === 'string' && /^[^\s\p{Cc}"=]+$/u.test(value)) return value;
  if (typeof value === 'bigint') return String(value);
  return (
    JSON.stringify(value, (_name, inner: unknown) => jsonValue(inner, showStacks)) ?? 'undefined'
  );
}

function jsonValue(value: unknown, showStacks: boolean): unknown {
  if (typeof value === 'bigint') return String(value);
  if (!(value instanceof Error)) return value;
  const code: unknown = 'code' in value ? value.code : undefined;
  return {
    message: value.message,
    ...(code !== undefined && { code }),
    ...(showStacks && { stack: value.stack }),
  };
}
