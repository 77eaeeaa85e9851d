/** Validates, parses and formats a trust store entry (protocol.md, "Trust store"). */
import { parseYaml } from '@microcluster/dqlite/internal/parse-yaml';
import { stringify } from 'yaml';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { canonicalAddress } from '../../protocol/address.js';
import { parseMemberName } from '../../protocol/member-name.js';
import { yamlFault } from '../../protocol/operator-input/yaml-fault.js';
import { parseValue } from '../../protocol/parse-body.js';
import { clusterMemberLocalSchema } from '../../protocol/schemas.js';
import { fingerprintOf } from '../certificates/inspect.js';

/** File systems allow 255 characters, and the file name adds `.yaml`. */
const MAX_NAME_LENGTH = 250;

/** A member whose certificate is trusted. */
export interface TrustedMember {
  readonly name: string;
  /** Canonical `ip:port`. */
  readonly address: string;
  /** The member certificate, PEM. */
  readonly certificate: string;
}

/** A trusted member with its fingerprint computed once. */
export interface TrustEntry extends TrustedMember {
  readonly fingerprint: string;
}

/**
 * Validates a member, and converts its address and certificate to canonical form.
 *
 * @throws InvalidValueError if the name, address or certificate is invalid
 */
export function trustEntry(member: TrustedMember): TrustEntry {
  const parsed = parseValue(clusterMemberLocalSchema, member, 'trust store entry');
  if (parsed.address === '') {
    throw new InvalidValueError('Invalid trust store entry: address must not be empty.');
  }
  const name = parseMemberName(parsed.name);
  if (name.length > MAX_NAME_LENGTH) {
    throw new InvalidValueError(
      `Invalid trust store entry: a name of ${name.length} characters is too long for a file name; use at most ${MAX_NAME_LENGTH}.`,
    );
  }
  return {
    name,
    address: canonicalAddress(parsed.address),
    certificate: parsed.certificate,
    fingerprint: fingerprintOf(parsed.certificate),
  };
}

/** @throws InvalidValueError if `text` is not a complete, valid entry */
export function parseTrustFile(text: string): TrustEntry {
  let content: unknown;
  try {
    // The failsafe schema reads every scalar as a string, so a name such as 1e3 does not become a number.
    content = parseYaml(text, { schema: 'failsafe' });
  } catch (cause) {
    const reason = yamlFault(cause, text);
    throw new InvalidValueError(`Invalid trust store entry: it is not YAML: ${reason}`, { cause });
  }
  return trustEntry(parseValue(clusterMemberLocalSchema, content, 'trust store entry'));
}

export function formatTrustFile({ name, address, certificate }: TrustedMember): string {
  return stringify(
    { name, address, certificate },
    { indent: 4, lineWidth: 0, blockQuote: 'literal' },
  );
}
