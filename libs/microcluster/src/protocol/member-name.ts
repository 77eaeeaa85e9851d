/**
 * Validates the names of members, tokens and additional servers. The protocol fixes the messages (protocol.md, "Data
 * types").
 */
import { InvalidValueError } from '../errors/invalid-value-error.js';

/** The kind of name. The error message starts with it. */
export type NameKind = 'Cluster member' | 'Token' | 'Server';

/**
 * Validates a name as a fully qualified domain name.
 *
 * @returns the reason why it is invalid, or `undefined` if it is valid
 */
export function nameFault(name: string): string | undefined {
  if (name.length < 1 || name.length > 255) return 'Name must be 1-255 characters long';
  for (const label of name.split('.')) {
    const fault = labelFault(label);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/**
 * Returns `name` when it is valid.
 *
 * @throws InvalidValueError `Cluster member name "x" is not a valid FQDN: ...`
 */
export function parseName(kind: NameKind, name: string): string {
  const fault = nameFault(name);
  if (fault === undefined) return name;
  throw new InvalidValueError(`${kind} name ${JSON.stringify(name)} is not a valid FQDN: ${fault}`);
}

/** {@link parseName} for a member. */
export function parseMemberName(name: string): string {
  return parseName('Cluster member', name);
}

function labelFault(label: string): string | undefined {
  if (label.length < 1 || label.length > 63) return 'Name must be 1-63 characters long';
  if (label.startsWith('-')) return 'Name must not start with "-" character';
  if (label.endsWith('-')) return 'Name must not end with "-" character';
  // Go treats a label as a number only if it fits an unsigned 64-bit integer.
  if (/^\d+$/.test(label) && BigInt(label) < 2n ** 64n) return 'Name cannot be a number';
  if (!/^[A-Za-z0-9-]+$/.test(label)) {
    return 'Name can only contain alphanumeric and hyphen characters';
  }
  return undefined;
}
