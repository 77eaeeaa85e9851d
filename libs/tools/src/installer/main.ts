/** The program of `NAME-update.service`, which runs as root. See `DESIGN.md`. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { updateConfigSchema } from '@microcluster/nest/internal/updates';
import { DaemonFiles } from './daemon-files.js';
import { Installer } from './installer.js';
import { INSTALLER_FILES } from './paths.js';
import { Service } from './service.js';
import { Workspace } from './workspace.js';

/** An invalid value must not keep an unfinished update from continuing. */
function secondsOf(variable: string, fallback: number): number {
  const value = process.env[variable];
  if (value === undefined) return fallback;
  if (/^\d{1,6}$/.test(value)) return Number(value);
  console.error(`Ignoring ${variable}, because it is not a whole number of seconds`);
  return fallback;
}

const configFile = join(import.meta.dirname, INSTALLER_FILES.config);
const config = updateConfigSchema.parse(JSON.parse(await readFile(configFile, 'utf8')));
const seconds = {
  ready: secondsOf('UPDATE_READY_SECONDS', 180),
  stable: secondsOf('UPDATE_STABLE_SECONDS', 60),
  lock: secondsOf('UPDATE_LOCK_SECONDS', 600),
  dryRun: secondsOf('UPDATE_DRY_RUN_SECONDS', 3_600),
};
const service = await Service.find(config.name);
const daemon = new DaemonFiles(config.state_directory, service.account.uid);
const workspace = new Workspace(config.installer_directory, service.account.gid);
await workspace.load();
await new Installer({ config, seconds, daemon, service, workspace }).run();
