/** Explains the daemon's file errors. It is separate from `hints.ts`, because it inspects the file system. */
import { dirname } from 'node:path';
import { lacksInodes } from '@microcluster/dqlite/internal/file-system';
import { causesOf, stringProperty, toError } from './causes.js';
import { explain, findSystemProblem } from './hints.js';
import { PROBLEMS } from './problems.js';

/** Appends advice if a file system error caused `error`. Returns any other error unchanged. */
export function withFileHint(error: unknown): Error {
  const failure = toError(error);
  for (const cause of causesOf(failure)) {
    // Match only file errors, which have a path. EACCES from listen(), for example, needs different advice.
    const isFull = stringProperty(cause, 'code') === 'ENOSPC';
    // A Unix socket needs an inode too, and its error has an address instead.
    const file = stringProperty(cause, 'path') ?? (isFull && stringProperty(cause, 'address'));
    if (typeof file !== 'string') continue;
    const problem =
      isFull && lacksInodes(dirname(file))
        ? PROBLEMS.INODES_EXHAUSTED
        : findSystemProblem('daemon-file', cause);
    if (problem === undefined) continue;
    if (failure.message.includes(problem.description)) break;
    return new Error(`${failure.message}; ${explain(problem)}`, { cause: failure });
  }
  return failure;
}
