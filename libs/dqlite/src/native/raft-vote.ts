/** Reads a node's vote from its metadata files (dqlite-protocol.md, "Files of a node"). */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { METADATA_BYTES, metadataAt, type Vote } from './log-check/votes.js';
import { METADATA_FILES } from './raft-files.js';

/** Reads the vote stored in `directory`. Safe while the node runs. The term is 0 before the first election. */
export async function readVote(directory: string): Promise<Vote> {
  const files = await Promise.all(
    METADATA_FILES.map((name) => readFile(join(directory, name)).catch(() => Buffer.alloc(0))),
  );
  let newest = { version: 0n, term: 0n, candidate: 0n };
  for (const file of files) {
    // Skip a missing or truncated file, because the two are written alternately.
    if (file.length < METADATA_BYTES) continue;
    const metadata = metadataAt(file);
    if (metadata.version > newest.version) newest = metadata;
  }
  return { term: newest.term, candidate: newest.candidate };
}
