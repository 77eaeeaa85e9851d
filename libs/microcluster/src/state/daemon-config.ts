/** Reads and writes `daemon.yaml`, the member's persistent configuration (protocol.md, "State directory"). */
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { parseYaml } from '@microcluster/dqlite/internal/parse-yaml';
import { stringify } from 'yaml';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { yamlFault } from '../protocol/operator-input/yaml-fault.js';
import { encodeValue, parseValue } from '../protocol/parse-body.js';
import { daemonConfigSchema, type DaemonConfig } from '../protocol/schemas.js';
import { readIfPresent } from './file-presence.js';
import { STATE_LAYOUT } from './layout.js';

/**
 * @returns `undefined` if the file does not exist, as before initialization
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` if it cannot be read or parsed
 */
export async function readDaemonConfigFile(file: string): Promise<DaemonConfig | undefined> {
  const text = await readIfPresent(file).catch((cause: unknown) => {
    throw unreadable(file, cause);
  });
  if (text === undefined) return undefined;
  try {
    // The failsafe schema reads every scalar as a string, so a name such as 1e3 does not become a number.
    const content = parseYaml(text, { schema: 'failsafe' });
    return parseValue(daemonConfigSchema, content, 'daemon configuration');
  } catch (cause) {
    throw unreadable(file, cause, text);
  }
}

/** Replaces the file atomically. */
export async function writeDaemonConfigFile(file: string, config: DaemonConfig): Promise<void> {
  const content = encodeValue(daemonConfigSchema, config);
  await writeFileAtomic(
    file,
    stringify(content, { indent: 4, lineWidth: 0 }),
    STATE_LAYOUT.daemonConfig.mode,
  );
}

function unreadable(file: string, cause: unknown, text = ''): MicroclusterError {
  const reason = yamlFault(cause, text);
  return new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason }, { cause });
}
