/** Reads the member list from a state directory, by joining the Raft configuration with the trust store. */
import { readFile, readdir } from 'node:fs/promises';
import path from 'node:path';
import { parseYaml } from '@microcluster/dqlite/internal/parse-yaml';
import { z } from 'zod';
import { errorMessage } from '../../errors/causes.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import { readIfPresent } from '../../state/file-presence.js';
import type { DqliteMember } from './member-records.js';
import { recoveryJournal } from './plan.js';

const ROLES = ['voter', 'stand-by', 'spare'];

const raftConfiguration = z.array(
  z.object({ ID: z.bigint(), Address: z.string(), Role: z.bigint() }),
);
const trusted = z.object({ name: z.coerce.string(), address: z.string() });

/**
 * Reads the members that are in both the Raft configuration and the trust store (protocol.md, "Recovery"). If a
 * recovery was interrupted, returns the members in its plan.
 *
 * @throws MicroclusterError if the directory has no member, or a file cannot be read
 */
export async function readOfflineMembers(stateDir: string): Promise<DqliteMember[]> {
  const interrupted = await recoveryJournal.pending(stateDir);
  if (interrupted !== undefined) return [...interrupted.members];
  const file = path.join(stateDir, 'database', 'cluster.yaml');
  const nodes = read(raftConfiguration, file, await readRaftConfiguration(stateDir, file));
  const known = await readNames(path.join(stateDir, 'truststore'));
  return nodes.flatMap(({ ID, Address, Role }) => {
    const name = known.find(({ address }) => sameAddress(address, Address))?.name;
    const role = ROLES[Number(Role)];
    return name === undefined || role === undefined
      ? []
      : [{ id: ID, address: Address, role, name }];
  });
}

async function readRaftConfiguration(stateDir: string, file: string): Promise<string> {
  const text = await readIfPresent(file).catch((cause: unknown) => {
    throw unreadable(file, cause);
  });
  if (text !== undefined) return text;
  const reason = `No member's database in "${stateDir}": check the path, or run microctl init first`;
  throw badRequest(reason);
}

async function readNames(directory: string): Promise<z.output<typeof trusted>[]> {
  const found = await readdir(directory).catch((cause: unknown) => {
    throw unreadable(directory, cause);
  });
  const names = found.filter((name) => name.endsWith('.yaml')).toSorted();
  return Promise.all(
    names.map(async (name) => {
      const file = path.join(directory, name);
      const bytes = await readFile(file).catch((cause: unknown) => {
        throw unreadable(file, cause);
      });
      return read(trusted, file, decodeText(bytes));
    }),
  );
}

function read<T>(schema: z.ZodType<T>, file: string, text: string): T {
  try {
    return schema.parse(parseYaml(text, { intAsBigInt: true }));
  } catch (cause) {
    throw unreadable(file, cause, 'it does not have the expected format');
  }
}

function unreadable(file: string, cause: unknown, why?: string): MicroclusterError {
  const reason = why ?? errorMessage(cause);
  return new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason }, { cause });
}
