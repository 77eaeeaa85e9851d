/** Marks an encoded statement as a member of a chain (dqlite-protocol.md, "Request chains"). */
import type { SqlValue } from '../values.js';
import { HEADER_BYTES, WORD } from './constants.js';
import { parametersSize, writeParameters } from './encode-parameters.js';

/** The code of the failure with which the server responds to a request that it has not run. */
export const SKIPPED = 1100;

type Rows = readonly (readonly SqlValue[])[];

export interface ChainLink {
  /** `first` begins a new chain. The others run depending on whether an earlier member has failed. */
  readonly role: 'first' | 'unless-failed' | 'if-failed';
  /** Whether the rows that it changes add to those of the previous member. */
  readonly addsToCount?: boolean;
  /** Whether each row of its result is a changed row, as with RETURNING. */
  readonly countsResultRows?: boolean;
  /** The member fails unless this many rows have been changed. */
  readonly expectedCount?: number | undefined;
  /** The member fails unless it returns these rows. See {@link canCompare}. */
  readonly expectedRows?: Rows | undefined;
}

const FLAGS_OFFSET = 6;
const ROLE_FLAG = { first: 1, 'unless-failed': 2, 'if-failed': 4 } as const;
const FLAG = { addsToCount: 8, countsResultRows: 16, expectsCount: 32, expectsRows: 64 } as const;

/** Whether the server can compare the rows, because encoding them gives the values from which they were decoded. */
export function canCompare(rows: Rows): boolean {
  const isExact = (value: SqlValue): boolean =>
    typeof value === 'string'
      ? !value.includes('\0') && !value.includes('\uFFFD')
      : typeof value !== 'boolean' && !(value instanceof Date);
  return rows.every((row) => row.every(isExact));
}

/** @returns a copy of `frame` with the link's flags in its header, and its expectations after its body */
export function encodeLink(frame: Buffer, link: ChainLink): Buffer {
  const { expectedCount, expectedRows } = link;
  const values = expectedRows?.flat() ?? [];
  const valuesSize = parametersSize(values, 1);
  const rowsEnd = frame.length + (expectedRows ? valuesSize + WORD : 0);
  const linked = Buffer.allocUnsafe(rowsEnd + (expectedCount === undefined ? 0 : WORD));
  linked.fill(0, frame.copy(linked));
  linked.writeUInt32LE((linked.length - HEADER_BYTES) / WORD, 0);
  let flags: number = ROLE_FLAG[link.role];
  if (link.addsToCount) flags |= FLAG.addsToCount;
  if (link.countsResultRows) flags |= FLAG.countsResultRows;
  if (expectedRows) {
    flags |= FLAG.expectsRows;
    const end = writeParameters(linked, frame.length, values, 1);
    linked.writeUInt32LE(valuesSize, end);
    linked.writeUInt32LE(expectedRows[0]?.length ?? 0, end + WORD / 2);
  }
  if (expectedCount !== undefined) {
    flags |= FLAG.expectsCount;
    // No statement matches a fraction, and none matches -1.
    const isPossible = Number.isSafeInteger(expectedCount);
    linked.writeBigInt64LE(isPossible ? BigInt(expectedCount) : -1n, rowsEnd);
  }
  linked.writeUInt16LE(flags, FLAGS_OFFSET);
  return linked;
}
