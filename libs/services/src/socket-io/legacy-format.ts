/** The format of version 0.1: the envelope itself is the data of a bus message. */
import type { Envelope } from './message-codec.js';

export interface LegacyEnvelope extends Envelope {
  /** Set if the message was also sent in the current format. That release ignores the field. */
  readonly isCopy?: true;
}

/** @param envelope a decoded envelope, which has no functions or cycles */
export function legacyCopyOf(envelope: Envelope): LegacyEnvelope {
  return { ...(toBusData(envelope) as Envelope), isCopy: true };
}

/** Replaces the values that the bus rejects. As in JSON, a `Map` or a `Set` becomes `{}`. */
function toBusData(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date || value instanceof ArrayBuffer || ArrayBuffer.isView(value))
    return value;
  if (Array.isArray(value)) return value.map(toBusData);
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => key !== '__proto__')
      .map(([key, item]) => [key, toBusData(item)]),
  );
}
