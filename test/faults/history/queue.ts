/** The operations of the queue's workload, and the steps that its handlers commit. */
import { z } from 'zod';
import type { Operation } from './operation.js';

export interface NewJob {
  /** Unique in the history. */
  readonly job: number;
  /** `null` runs until the signal aborts. */
  readonly workMs: number | null;
  readonly failsOnce: boolean;
  readonly options: {
    readonly delayMs?: number;
    readonly concurrencyKey?: string;
    /** Always used with the same `onDuplicate`. */
    readonly uniqueKey?: string;
    readonly onDuplicate?: 'ignore' | 'rerun' | 'replace';
  };
}

export type QueueCall =
  | {
      readonly kind: 'add';
      /** Several jobs go through `addMany()`. They have no unique keys. */
      readonly jobs: readonly NewJob[];
      /** How the transaction that adds the jobs ends, if there is one. */
      readonly transaction: 'none' | 'commit' | 'rollback';
    }
  | { readonly kind: 'wait'; readonly id: string; readonly timeoutMs: number }
  | { readonly kind: 'cancel'; readonly id: string }
  /** Lists the running jobs that only a cancellation ends. */
  | { readonly kind: 'endless' }
  /** Counts the unfinished jobs, and reads all steps if there are none. It is linearizable. */
  | { readonly kind: 'read' };

const stepSchema = z.object({
  /** The commit order. */
  position: z.number(),
  step: z.enum(['begin', 'end']),
  /** Identifies one call of the handler, and is its result. */
  run: z.string(),
  job: z.number(),
  id: z.string(),
  createdAt: z.number().nullable(),
  /** The number of marker jobs. Each batch has two. */
  markers: z.number(),
});
export type JobStep = z.infer<typeof stepSchema>;

/** The steps up to the position `from` came before a change, and those above `to` after it. `to` may be unknown. */
const positions = { from: z.number(), to: z.number().nullable() };

export const queueResultSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('added'),
    jobs: z.array(z.object({ id: z.string(), isDuplicate: z.boolean() })),
    ...positions,
  }),
  z.object({ kind: z.literal('canceled'), ...positions }),
  /** `isRemote`: another member ran the job. */
  z.object({ kind: z.literal('completed'), run: z.string().nullable(), isRemote: z.boolean() }),
  z.object({ kind: z.literal('failed'), canceled: z.boolean() }),
  /** `exists`: a later read found the job. */
  z.object({ kind: z.literal('not-found'), exists: z.boolean() }),
  z.object({ kind: z.enum(['rolled-back', 'timeout', 'conflict']) }),
  z.object({ kind: z.literal('endless'), ids: z.array(z.string()) }),
  z.object({ kind: z.literal('read'), unfinished: z.number(), steps: z.array(stepSchema) }),
]);
export type QueueResult = z.infer<typeof queueResultSchema>;
export type QueueOperation = Operation<QueueCall, QueueResult>;
