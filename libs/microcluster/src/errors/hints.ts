/** Looks up advice in the catalog of problems. The CLI loads this file, so keep its imports light. */
import { networkInterfaces } from 'node:os';
import { causesOf, errorMessage, stringProperty } from './causes.js';
import type { Problem, Reason, SystemOperation } from './problem.js';
import { PROBLEMS, type ProblemCode } from './problems.js';
import { REASONS, type ErrorReason } from './reasons.js';
import { fillTemplate, type TemplateValues } from './template.js';

const REASONS_BY_NAME: ReadonlyMap<string, Reason> = new Map(Object.entries(REASONS));

/** Node's message for a failed file operation. The message survives where `code` does not, such as in a response. */
const FILE_ERROR_MESSAGE = /^(E[A-Z]+): (?:[\w ]+, \w+ '(.*)'|.*)$/s;
const LINK_LOCAL = /^fe[89ab][\da-f]:/i;
/** Node ignores an unknown zone. Linux then reports the code of a blackhole route, or Node tries another interface. */
const WRONG_ZONE_CODES = new Set(['EINVAL', 'EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT']);

/** The hint for a problem, as a lowercase clause. */
export function hintFor(code: ProblemCode, values: TemplateValues = {}): string {
  return fillTemplate(PROBLEMS[code].hint, values);
}

/** The hint for a problem, capitalized to stand alone, as in the `repair` of a doctor finding. */
export function repairFor(code: ProblemCode): string {
  return capitalize(hintFor(code));
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Formats a problem as `description; hint`. */
export function explain({ description, hint }: Problem, values: TemplateValues = {}): string {
  return fillTemplate(`${description}; ${hint}`, values);
}

/** The catalog entry for a reason, or `undefined` if only a newer release knows the reason. */
export function findReason(name: string): Reason | undefined {
  return REASONS_BY_NAME.get(name);
}

/** The problem that the `code` of a system error indicates during `operation`. */
export function findSystemProblem(operation: SystemOperation, error: unknown): Problem | undefined {
  const code = stringProperty(error, 'code');
  if (code === undefined) return undefined;
  const ofZone = operation === 'connect-member' && findZoneProblem(code, error);
  if (ofZone) return ofZone;
  return Object.values<Problem>(PROBLEMS).find(
    ({ system }) => system?.[0] === operation && system.includes(code),
  );
}

function findZoneProblem(code: string, error: unknown): Problem | undefined {
  const [ip = '', zone] = (stringProperty(error, 'address') ?? '').split('%');
  if (!LINK_LOCAL.test(ip) || !WRONG_ZONE_CODES.has(code)) return undefined;
  if (zone === undefined) return PROBLEMS.ADDRESS_INCOMPLETE;
  try {
    return zone in networkInterfaces() ? undefined : PROBLEMS.ZONE_UNKNOWN;
  } catch {
    // A sandbox can forbid listing the interfaces.
    return undefined;
  }
}

/**
 * The outermost reason of `error` and its causes. Go daemons send no reason with most messages that
 * the protocol fixes, so those are identified by their text.
 */
export function identifyReason(error: unknown): ErrorReason | undefined {
  for (const cause of causesOf(error)) {
    const reason = stringProperty(cause, 'reason');
    if (reason !== undefined && isReason(reason)) return reason;
  }
  const message = errorMessage(error);
  return Object.keys(REASONS)
    .filter(isReason)
    .find((name) => findReason(name)?.fixedMessage?.test(message));
}

function isReason(name: string): name is ErrorReason {
  return REASONS_BY_NAME.has(name);
}

/**
 * The message that a command prints for `error`. It explains a file error in plain words.
 *
 * @param isInteractive whether to append the hint to a message that the protocol fixes. Scripts compare those messages.
 */
export function explainCommandError(error: unknown, isInteractive: boolean): string {
  const message = errorMessage(error);
  const [, code, path] = FILE_ERROR_MESSAGE.exec(message) ?? [];
  const fileProblem = findSystemProblem('command-file', { code });
  if (fileProblem && (path !== undefined || !fileProblem.description.includes('{path}'))) {
    return explain(fileProblem, { path });
  }
  const reason = isInteractive ? findReason(identifyReason(error) ?? '') : undefined;
  const lacksHint = reason?.fixedMessage !== undefined && !message.includes(reason.hint);
  return lacksHint ? `${message}; ${reason.hint}` : message;
}
