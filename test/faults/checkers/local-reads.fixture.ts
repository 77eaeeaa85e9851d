/** Builds histories of the local workload. Every operation takes 1 ms. */
import type { LocalOperation, ReadCall, Successful } from '../history/local-reads.js';

/** The slots of {@link LOG}, by its length. */
const SLOTS_AT: Readonly<Record<number, number[]>> = {
  0: [0, 0, 0, 0, 0, 0, 0, 0],
  2: [0, 1, 1, 0, 0, 0, 0, 0],
  4: [0, 1, 1, 2, 2, 0, 0, 0],
  10: [4, 5, 5, 2, 2, 3, 3, 4],
};

const at = (began: number) => ({ client: 0, began, ended: began + 1, outcome: 'ok' }) as const;

export function log(ids: number[]): Successful<'log'> {
  return { ...at(9000), call: { kind: 'log', host: 0 }, result: { kind: 'log', ids } };
}

export const LOG = log([1, 1, 2, 2, 3, 3, 4, 4, 5, 5]);

export function write(host: number, began: number, id: number): Successful<'write'> {
  return {
    ...at(began),
    call: { kind: 'write', host, id, form: 'batch' },
    result: { kind: 'write' },
  };
}

interface ReadDetails extends Partial<ReadCall> {
  readonly slots?: number[];
  readonly source?: Successful<'read'>['result']['source'];
}

export function read(
  host: number,
  began: number,
  length = 0,
  details: ReadDetails = {},
): Successful<'read'> {
  const { slots = SLOTS_AT[length] ?? [], source = 'copy', ...call } = details;
  return {
    ...at(began),
    call: {
      kind: 'read',
      host,
      form: 'statement',
      maxStalenessMs: Infinity,
      deadlineMs: 1,
      ...call,
    },
    result: { kind: 'read', source, snapshot: { length, slots } },
  };
}

export function probe(
  host: number,
  result?: Partial<Successful<'probe'>['result']>,
): Successful<'probe'> {
  return {
    ...at(8000),
    call: { kind: 'probe', host, id: 5 },
    result: { kind: 'probe', source: 'copy', ...result },
  };
}

export function failed(operation: LocalOperation, reason = '503 NO_LEADER'): LocalOperation {
  return { ...operation, outcome: 'failed', reason };
}

export function unknown(operation: LocalOperation, reason = 'socket hang up'): LocalOperation {
  return { ...operation, outcome: 'unknown', reason };
}
