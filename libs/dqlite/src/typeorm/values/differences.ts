/** Rejects SQL whose result differs from that of the original database for some data, unless the application allows it. */
import type { DataSource } from 'typeorm';
import { DqliteError } from '../../errors/index.js';

export interface Difference {
  /** The SQL, or a description of the call. */
  readonly fragment: string;
  /** What differs, and what to write instead. */
  readonly reason: string;
}

/** A string, a named parameter or a number. */
const VALUE = /'(?:[^']|'')*'?|:[\w.]+|\b\d[\d.]*/g;

/**
 * Names the fragment as the option `allowDifferences` does. The name omits its values, which may be secret and may change
 * with every call, and its quotes, which depend on the kind of statement. Applications contain it, so it must not change.
 */
export function difference(sql: string, reason: string): Difference {
  const fragment = sql
    .replaceAll(VALUE, '?')
    .replaceAll(/["`\\]/g, '')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\?(?: ?, ?\?)+/g, '?, ?')
    .slice(0, 200)
    .trim();
  return { fragment, reason };
}

/** @throws DqliteError `RESULT_MAY_DIFFER` for the first difference that `allowDifferences` does not list */
export function requireAllowed({ options }: DataSource, differences: readonly Difference[]): void {
  const allowed: readonly string[] | undefined = Reflect.get(options, 'allowDifferences');
  const rejected = differences.find(({ fragment }) => !allowed?.includes(fragment));
  if (rejected !== undefined) throw new DqliteError('RESULT_MAY_DIFFER', rejected);
}
