/**
 * The operations of the local workload. A write appends its ID to a log twice. A trigger copies each entry into the slot
 * `position % SLOTS`, so the length of the log determines all slots.
 */
import { z } from 'zod';
import type { Operation, Succeeded } from './operation.js';

/** These match `cluster/local-reads.mjs`. */
export const SLOTS = 8;
export const ENTRIES_PER_WRITE = 2;

export const WRITE_FORMS = ['statement', 'batch', 'transaction', 'shared-commit'] as const;
export const READ_FORMS = ['statement', 'stream', 'transaction'] as const;

export interface WriteCall {
  readonly kind: 'write';
  /** Unique, and above 0. */
  readonly id: number;
  readonly form: (typeof WRITE_FORMS)[number];
}

export interface ReadCall {
  readonly kind: 'read';
  readonly form: (typeof READ_FORMS)[number];
  /** JSON sends `Infinity` as null. */
  readonly maxStalenessMs: number;
  readonly deadlineMs: number;
  /** How long a transaction pauses between the log and the slots. */
  readonly holdMs?: number;
}

/** Keeps a read open while its member forces a checkpoint, and waits for its own copy to show a later write. */
export interface ProbeCall {
  readonly kind: 'probe';
  /** The ID of that write. */
  readonly id: number;
}

/** `log` runs after all other calls of a member, and returns the log in commit order. */
export type LocalRequest = WriteCall | ReadCall | ProbeCall | { readonly kind: 'log' };
export type LocalCall = LocalRequest & { readonly host: number };

/** Where a read was answered. It is `unknown` if concurrent reads have changed both of the engine's counters. */
const source = z.enum(['copy', 'leader', 'unknown']);
const snapshot = z.object({ length: z.number(), slots: z.array(z.number()) });

export const localResultSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('write') }),
  z.object({ kind: z.literal('read'), source, snapshot }),
  z.object({
    kind: z.literal('probe'),
    source,
    /** Missing if the read failed with `LOCAL_READ_ABORTED`. */
    snapshot: snapshot.optional(),
    /** Why the copy did not show the later write, if it did not. */
    stall: z.string().optional(),
  }),
  z.object({ kind: z.literal('log'), ids: z.array(z.number()) }),
]);

export type LocalResult = z.infer<typeof localResultSchema>;
export type LocalOperation = Operation<LocalCall, LocalResult>;

/** A successful operation of one kind. */
export type Successful<Kind extends LocalCall['kind']> = Succeeded<
  Extract<LocalCall, { kind: Kind }>,
  Extract<LocalResult, { kind: Kind }>
>;

export function successful<Kind extends LocalCall['kind']>(
  history: readonly LocalOperation[],
  kind: Kind,
): Successful<Kind>[] {
  return history.filter(
    (it): it is Successful<Kind> => it.outcome === 'ok' && it.call.kind === kind,
  );
}

/** One line of evidence. */
export function describeOperation(operation: LocalOperation): string {
  const { host, ...request } = operation.call;
  const times = `${operation.began.toFixed(1)} to ${operation.ended.toFixed(1)} ms`;
  const call = Object.entries(request).map(([name, value]) => `${name} ${value}`);
  const outcome = operation.outcome === 'ok' ? JSON.stringify(operation.result) : operation.reason;
  return `c${host + 1}, ${times}, ${call.join(', ')}: ${outcome}`;
}
