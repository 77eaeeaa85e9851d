/** Reads a node's vote from its metadata files (dqlite-protocol.md, "Files of a node"). */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { METADATA_FILES } from './raft-files.js';

/** The byte offsets of the version, the term and the vote, and the end of the last field. */
const VERSION_AT = 8;
const TERM_AT = 16;
const VOTE_AT = 24;
const END = 32;

/** A node's current term, and the candidate that it voted for in that term, or 0 if it has not voted. */
export interface Vote {
  readonly term: bigint;
  readonly candidate: bigint;
}

/** Reads the vote stored in `directory`. Safe while the node runs. The term is 0 before the first election. */
export async function readVote(directory: string): Promise<Vote> {
  const files = await Promise.all(
    METADATA_FILES.map((name) => readFile(join(directory, name)).catch(() => Buffer.alloc(0))),
  );
  let newest = { version: 0n, term: 0n, candidate: 0n };
  for (const file of files) {
    // Skip a missing or truncated file, because the two are written alternately.
    if (file.length < END) continue;
    const version = file.readBigUInt64LE(VERSION_AT);
    if (version <= newest.version) continue;
    const [term, candidate] = [file.readBigUInt64LE(TERM_AT), file.readBigUInt64LE(VOTE_AT)];
    newest = { version, term, candidate };
  }
  return { term: newest.term, candidate: newest.candidate };
}
