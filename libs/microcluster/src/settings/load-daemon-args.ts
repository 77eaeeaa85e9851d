/** Parses a daemon's options at startup, when its state directory may already record a name and an address. */
import path from 'node:path';
import { readDaemonConfigFile } from '../state/daemon-config.js';
import { isPresent } from '../state/file-presence.js';
import { STATE_LAYOUT } from '../state/layout.js';
import type { Founder } from './formation-settings.js';
import {
  parseDaemonArgs,
  type ParsedDaemonArgs,
  type UnparsedDaemonArgs,
} from './parse-daemon-args.js';

/** @throws the errors of {@link parseDaemonArgs} */
export async function loadDaemonArgs(
  args: UnparsedDaemonArgs,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<ParsedDaemonArgs> {
  // Ignore errors, because later steps report an invalid state directory or a damaged file.
  const recorded = await recordedMember(args.stateDir ?? environment['STATE_DIR']).catch(
    () => undefined,
  );
  return parseDaemonArgs(args, environment, recorded);
}

async function recordedMember(stateDir: string | undefined): Promise<Founder | undefined> {
  if (!stateDir) return undefined;
  // The start rolls back an interrupted bootstrap or join, including its name.
  if (await isPresent(path.join(stateDir, STATE_LAYOUT.initializationJournal.name)))
    return undefined;
  const config = await readDaemonConfigFile(path.join(stateDir, STATE_LAYOUT.daemonConfig.name));
  return config?.name && config.address ? config : undefined;
}
