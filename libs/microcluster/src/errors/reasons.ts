/** Reasons refine generic error codes such as `FAILED`, so that a caller can act on the specific problem. */
import { REASONS } from './problems.js';

/** One of {@link ERROR_REASONS}. */
export type ErrorReason = keyof typeof REASONS;

/** The values of `error.reason`, each with what happened and what to do. Append-only: the names are stable. */
// The cast restores the key type, which Object.fromEntries() loses.
export const ERROR_REASONS = Object.fromEntries(
  Object.entries(REASONS).map(([name, { description, hint }]) => [name, `${description}: ${hint}`]),
) as Readonly<Record<ErrorReason, string>>;
