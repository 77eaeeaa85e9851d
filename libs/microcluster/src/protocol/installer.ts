/**
 * The files through which the daemon and the root unit of its package communicate. The daemon of one release talks to
 * the installer of another, so a later release may only add optional fields. See `operations/update/DESIGN.md`.
 */
import { z } from 'zod';

/** The variable with the path of {@link UpdateConfig}. Only a package with a signing key sets it. */
export const UPDATE_CONFIG_VARIABLE = 'MICROCLUSTER_UPDATE_CONFIG';
/** With this variable, a dry run prints {@link DryRunReport} as its last line. */
export const DRY_RUN_JSON_VARIABLE = 'MICROCLUSTER_TRY_UPDATES_JSON';
/** The name of {@link InstallerStatus} in the installer's directory. */
export const INSTALLER_STATUS_FILE = 'status.json';

/** A file of the package, which the daemon cannot write. */
export const updateConfigSchema = z.object({
  name: z.string(),
  /** In Debian's notation, like the architecture. */
  version: z.string(),
  architecture: z.string(),
  /** The public keys that may sign the next release. */
  keys: z.array(z.string()),
  /** Where the installer expects the update file and the request. */
  state_directory: z.string(),
  installer_directory: z.string(),
});
export type UpdateConfig = z.output<typeof updateConfigSchema>;

export const dryRunReportSchema = z.object({
  summary: z.string(),
  /** Why the upgrade is not online. A clause without a final period. */
  waiting_reason: z.string().nullable(),
  has_contracts: z.boolean(),
  deleted: z.array(z.string()),
  /** The limits that the dry run could not check. */
  warnings: z.array(z.string()),
  /** The duration of the whole dry run. */
  seconds: z.number(),
});
export type DryRunReport = z.output<typeof dryRunReportSchema>;

/** What the daemon asks for. The installer treats it as untrusted input, and a repeated request has no effect. */
export const installerRequestSchema = z.object({
  /** Identifies one upload. */
  id: z.uuid(),
  /**
   * - `check`: copy and verify the file, and simulate the installation.
   * - `install`: install the checked copy.
   * - `roll-back`: return to the previous release, or only discard the copy if nothing is installed.
   * - `finish`: keep the installed release, and delete the previous one.
   * - `standalone`: `check`, `install` and `finish`, on a machine that is in no cluster.
   */
  action: z.enum(['check', 'install', 'roll-back', 'finish', 'standalone']),
  /** With `check` and `standalone`: the digest that the file must have. */
  digest: z.string().max(64).optional(),
  /** With `check`: whether to dry-run the migrations too. */
  dry_run: z.boolean().optional(),
  /** With `install`: how long the migrations may delay the start, in addition to the usual deadline. */
  migration_seconds: z.number().nonnegative().optional(),
  /** With `install`: whether a migration may keep the previous release from starting. */
  irreversible: z.boolean().optional(),
  /** With `install`: whether the start of a later member may run such a migration. */
  waiting: z.boolean().optional(),
  /** With `install`: whether the service must keep running for now, because another member is down. */
  hold: z.boolean().optional(),
  /** The space that must stay free in the state directory, or the database would reject writes. */
  reserve_bytes: z.number().nonnegative().optional(),
});
export type InstallerRequest = z.output<typeof installerRequestSchema>;

export const INSTALLER_PHASES = [
  'checking',
  /** The file can be installed. */
  'checked',
  /** It cannot, and `error` says why. Nothing has changed. */
  'refused',
  'installing',
  /** The new release is installed, and has not passed its probe yet. */
  'starting',
  /** It has passed, and must now stay up. */
  'observing',
  /** It has stayed up. The installer still keeps the previous release, and rolls back if the daemon keeps crashing. */
  'installed',
  'rolling-back',
  /** The previous release is in place. `error` is set unless the daemon has asked for that. */
  'rolled-back',
  /** The previous release could not be restored, and `error` says why. */
  'failed',
  'finished',
] as const;
export type InstallerPhase = (typeof INSTALLER_PHASES)[number];

/** In these phases, the installer is running, and ignores the requests for another upload. */
export const UNFINISHED_PHASES: ReadonlySet<InstallerPhase> = new Set([
  'installing',
  'starting',
  'observing',
  'installed',
  'rolling-back',
]);

/** The installer writes it before each step. The service's group may read it. */
export const installerStatusSchema = z.object({
  id: z.string(),
  phase: z.enum(INSTALLER_PHASES),
  standalone: z.boolean(),
  /** The version of the file, once it is verified. */
  version: z.string().nullable(),
  /** What the installer is doing or waiting for, without a final period. */
  activity: z.string().nullable(),
  /** What has failed, without a final period. */
  error: z.string().nullable(),
  /** The last lines of the program that has failed. They can contain application data. */
  log: z.array(z.string()),
  dry_run: dryRunReportSchema.nullable(),
});
export type InstallerStatus = z.output<typeof installerStatusSchema>;
