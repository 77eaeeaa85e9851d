/** The daemon's logger. It writes one line of text or JSON per event, and hides Nest's startup details by default. */
import { ConsoleLogger, type LogLevel } from '@nestjs/common';
import { STARTUP_LOG_CONTEXTS } from '../../compat/nest/log-contexts.js';
import { escapeControls, escapeStack } from '../../logging/escape-controls.js';
import { fieldsOf, jsonOf, textOf } from '../../logging/log-fields.js';

/**
 * `info` logs what an operator acts on, `verbose` adds what the daemon does, and `debug` logs everything with stack
 * traces.
 */
export type DaemonLogLevel = 'info' | 'verbose' | 'debug';

export interface DaemonLoggerOptions {
  /** Default `info`. */
  readonly level?: DaemonLogLevel;
  /** `text` (the default) writes human-readable lines. `json` writes one JSON object per line. */
  readonly format?: 'text' | 'json';
}

const LEVELS: Record<DaemonLogLevel, LogLevel[]> = {
  info: ['fatal', 'error', 'warn', 'log'],
  verbose: ['fatal', 'error', 'warn', 'log', 'verbose'],
  debug: ['fatal', 'error', 'warn', 'log', 'verbose', 'debug'],
};

/**
 * Extends Nest's console logger with events: `logger.warn({ event: 'disk-low', free: 17 })` writes the line `disk-low
 * free=17`, or a JSON object with these fields. Errors go to standard error, and everything else to standard output.
 * Control characters are escaped in every part of an entry, so logged text cannot forge another entry.
 */
export class DaemonLogger extends ConsoleLogger {
  private readonly showStacks: boolean;

  constructor({ level = 'info', format = 'text' }: DaemonLoggerOptions = {}) {
    super({
      logLevels: LEVELS[level],
      json: format === 'json',
      colors: format === 'text' && process.stdout.isTTY === true,
      compact: true,
      breakLength: Number.POSITIVE_INFINITY,
    });
    this.showStacks = level === 'debug';
    // Disable colors inside an inspected value, which could not be told from the value's own escape sequences.
    this.inspectOptions.colors = false;
  }

  override log(message: unknown, ...optionalParams: unknown[]): void {
    const context = optionalParams.at(-1);
    if (typeof context === 'string' && STARTUP_LOG_CONTEXTS.has(context)) {
      super.debug(message, ...optionalParams);
    } else {
      super.log(message, ...optionalParams);
    }
  }

  protected override stringifyMessage(message: unknown, logLevel: LogLevel): string {
    const value = resolved(message);
    if (typeof value === 'string') return super.stringifyMessage(escapeControls(value), logLevel);
    const fields = fieldsOf(value);
    return fields === undefined
      ? escapeStack(super.stringifyMessage(value, logLevel))
      : textOf(fields, this.showStacks);
  }

  protected override stringifyParams(params: Record<string, unknown>): string {
    return escapeStack(super.stringifyParams(params));
  }

  protected override formatContext(context: string): string {
    return super.formatContext(escapeControls(context));
  }

  protected override printStackTrace(stack: string): void {
    // The first line also continues the entry.
    if (stack) super.printStackTrace(escapeStack(`\n${stack}`).slice(1));
  }

  protected override stringifyJsonLogObject(record: Record<string, unknown>): string {
    return jsonOf(record, this.showStacks);
  }

  /** Nest 12.0 does not call {@link stringifyJsonLogObject}. */
  protected override printAsJson(
    ...[message, options]: Parameters<ConsoleLogger['printAsJson']>
  ): void {
    const line = this.stringifyJsonLogObject(this.getJsonLogObject(message, options));
    process[options.writeStreamType ?? 'stdout'].write(`${line}\n`);
  }
}

/** Nest logs a class by its name, and any other function by its result. Nest 12.0 has no method for this. */
function resolved(message: unknown): unknown {
  if (typeof message !== 'function') return message;
  const isClass = Function.prototype.toString.call(message).startsWith('class ');
  return isClass ? message.name : resolved(message());
}
