/** Evaluates HTTP's conditional headers (RFC 9110, section 13). */
import { PreconditionFailedException } from '@nestjs/common';
import type { FileInfo } from './file-table.js';

export interface Conditions {
  readonly 'if-match'?: string | undefined;
  readonly 'if-none-match'?: string | undefined;
  readonly 'if-modified-since'?: string | undefined;
  readonly 'if-unmodified-since'?: string | undefined;
}

/** The current format and the two obsolete ones. `Date.parse()` alone would also accept text such as `0`. */
const HTTP_DATE =
  /^(?:\w+, \d\d[ -]\w{3}[ -]\d{2,4} [\d:]{8} GMT|\w{3} \w{3} [ \d]\d [\d:]{8} \d{4})$/;

export function etagOf({ sha256 }: FileInfo): string {
  return `"${sha256}"`;
}

/**
 * @param file undefined if it does not exist
 * @param access `read` for GET and HEAD. Only a read can be `not-modified`.
 * @throws PreconditionFailedException
 */
export function checkPreconditions(
  conditions: Conditions,
  file: FileInfo | undefined,
  access: 'read' | 'write',
): 'proceed' | 'not-modified' {
  const { 'if-match': match, 'if-none-match': noneMatch } = conditions;
  if (match !== undefined) {
    if (!matches(match, file, 'strong')) throw failed('If-Match', file);
  } else if (isModifiedSince(conditions['if-unmodified-since'], file) === true) {
    throw failed('If-Unmodified-Since', file);
  }
  if (noneMatch !== undefined) {
    if (!matches(noneMatch, file, 'weak')) return 'proceed';
    if (access === 'write') throw failed('If-None-Match', file);
    return 'not-modified';
  }
  const isCurrent = isModifiedSince(conditions['if-modified-since'], file) === false;
  return access === 'read' && isCurrent ? 'not-modified' : 'proceed';
}

function matches(list: string, file: FileInfo | undefined, comparison: 'strong' | 'weak'): boolean {
  if (file === undefined) return false;
  const accepted = ['*', etagOf(file), ...(comparison === 'weak' ? [`W/${etagOf(file)}`] : [])];
  return (list.match(/(?:W\/)?"[^"]*"|[^\s,]+/g) ?? []).some((tag) => accepted.includes(tag));
}

/** Undefined if the header must be ignored. An HTTP date has no milliseconds. */
function isModifiedSince(
  date: string | undefined,
  file: FileInfo | undefined,
): boolean | undefined {
  if (file === undefined || date === undefined || !HTTP_DATE.test(date)) return undefined;
  const time = Date.parse(date.endsWith('GMT') ? date : `${date} GMT`);
  return Number.isNaN(time) ? undefined : file.updatedAt.getTime() >= time + 1_000;
}

function failed(header: string, file: FileInfo | undefined): PreconditionFailedException {
  return new PreconditionFailedException(
    file === undefined
      ? `The file does not exist, so it does not satisfy ${header}`
      : `The file "${file.key}" does not satisfy ${header}; get its current version before you retry`,
  );
}
