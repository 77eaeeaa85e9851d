/** Checks that all members end with intact and equal copies, and that only damage has made one repair itself. */
import { verdict, type Verdict } from './violation.js';

export interface Copy {
  readonly name: string;
  /** The result of the final verification. */
  readonly status: string;
  readonly detail: string;
  /** How often a fault has damaged the member's files. */
  readonly damages: number;
  /** The log line of each repair. */
  readonly repairs: readonly string[];
}

export function checkCopies(copies: readonly Copy[]): Verdict {
  const violations = copies.flatMap(({ name, status, detail, damages, repairs }) => [
    ...(status === 'ok' ? [] : [{ what: `the copy of ${name} is ${status}`, evidence: [detail] }]),
    // A repair would otherwise hide a power cut that has left a wrong log.
    ...(repairs.length > damages
      ? [{ what: `${name} needed a repair without damage`, evidence: repairs }]
      : []),
  ]);
  return verdict(violations, { repairs: copies.flatMap(({ repairs }) => repairs).length });
}
