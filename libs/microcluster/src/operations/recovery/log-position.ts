/** Reads the Raft log position of a member or of an unpacked archive. */
import path from 'node:path';
import { readLogHistory, type LogHistory } from '@microcluster/dqlite/internal';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { readLocalNodeId } from './rewrite.js';

/** The end of a member's Raft log. The higher term is newer; with equal terms, the higher index is newer. */
export interface MemberLogPosition {
  /** The ID of the member's database node. */
  readonly id: bigint;
  /** 0 if the member has no log. */
  readonly term: bigint;
  /** 0 if the member has no log. */
  readonly index: bigint;
}

/**
 * Reads the log position from the files in a state directory, whether or not its daemon is running. Entries that a
 * recovery appended are ignored.
 *
 * @returns `undefined` if the directory has no member, or the member uses the `sqlite` engine, which has no Raft log
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` if the log cannot be read
 */
export async function readLogPosition(stateDir: string): Promise<MemberLogPosition | undefined> {
  const database = path.join(stateDir, 'database');
  const id = await readLocalNodeId(stateDir);
  if (id === undefined || (await engineFile.read(database)) === 'sqlite') return undefined;
  const { position } = await historyOf(database);
  return { id, ...position };
}

/** @throws MicroclusterError `STATE_FILE_UNREADABLE` if a Raft file in `directory` cannot be read */
export async function historyOf(directory: string): Promise<LogHistory> {
  try {
    return await readLogHistory(directory);
  } catch (cause) {
    const parameters = { file: `The Raft log in ${directory}`, reason: errorMessage(cause) };
    throw new MicroclusterError('STATE_FILE_UNREADABLE', parameters, { cause });
  }
}
