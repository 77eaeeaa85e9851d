/** The wire formats of updates from a signed file (protocol.md, "Updates"). */
import { z } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';

/** `GET` responds with {@link UpdateStatus}, as the three `POST` routes do. */
export const UPDATE_PATH = '/core/1.0/update';
/** Takes the update file as its body. */
export const UPDATE_FILE_PATH = `${UPDATE_PATH}/file`;
export const UPDATE_START_PATH = `${UPDATE_PATH}/start`;
/** Discards a plan, or rolls back a running update. */
export const UPDATE_CANCEL_PATH = `${UPDATE_PATH}/cancel`;

export const MAX_UPDATE_BYTES = 2 * 1024 ** 3;
export const UPDATE_FILE_EXTENSION = '.update';

/** The body of a start or a cancellation. It names the plan or the rollout that the administrator has seen. */
export const updateChoiceSchema = z.object({ id: z.string() });

export const updateFailureSchema = z.object({
  member: z.string().nullable(),
  /** Without a final period. */
  message: z.string(),
  /** The member's last log lines. */
  log: z.array(z.string()),
});
export type UpdateFailure = z.output<typeof updateFailureSchema>;

export const updatePlanSchema = z.object({
  id: z.string(),
  version: z.string(),
  /** Plain text. */
  notes: z.string(),
  /** `checking` until every member has checked the file, and `blocked` while there are problems. */
  state: z.enum(['checking', 'blocked', 'ready']),
  problems: z.array(updateFailureSchema),
  /** What the update will do, in sentences without a final period. `null` until the dry run has succeeded. */
  effects: z
    .object({
      dry_run: z.string(),
      warnings: z.array(z.string()),
      /** Whether the cluster serves requests all the time. */
      online: z.boolean(),
      availability: z.string(),
      deleted: z.array(z.string()),
      rollback: z.string(),
      backup: z.string(),
    })
    .nullable(),
});
export type UpdatePlan = z.output<typeof updatePlanSchema>;

export const ACTIVE_ROLLOUT_STATES = ['backing-up', 'updating', 'rolling-back'] as const;

export const rolloutSchema = z.object({
  id: z.string(),
  version: z.string(),
  /** After `failed`, a rollback was impossible, or has failed on a member. */
  state: z.enum([...ACTIVE_ROLLOUT_STATES, 'completed', 'rolled-back', 'failed']),
  started_by: z.string(),
  started_at: z.string(),
  ended_at: z.string().nullable(),
  /** The location of the backup from before the update. */
  backup: z.string().nullable(),
  /** Why the rollout cannot take its next step, without a final period. */
  paused: z.string().nullable(),
  canceled_by: z.string().nullable(),
  failure: updateFailureSchema.nullable(),
});
export type Rollout = z.output<typeof rolloutSchema>;

export const updateStatusSchema = z.object({
  /** Why the responding member cannot install update files. The other fields are then empty. */
  unsupported: z.string().nullable(),
  members: z.array(
    z.object({
      name: z.string(),
      /** The release that is running. `null` if the member does not respond. */
      version: z.string().nullable(),
      /** Its step in the plan or the rollout, such as `Installing`. `null` if there is neither. */
      progress: z.string().nullable(),
    }),
  ),
  /** The uploaded file, until an administrator starts or discards it. */
  plan: updatePlanSchema.nullable(),
  /** The running update, or else the last one. */
  rollout: rolloutSchema.extend({ can_cancel: z.boolean() }).nullable(),
});
export type UpdateStatus = z.output<typeof updateStatusSchema>;

export function isActive({ state }: Pick<Rollout, 'state'>): boolean {
  return ACTIVE_ROLLOUT_STATES.some((active) => active === state);
}

export function updateTooLarge(): InvalidValueError {
  return new InvalidValueError(
    `The file is larger than ${MAX_UPDATE_BYTES / 1024 ** 3} GiB, so it is not an update file`,
  );
}
