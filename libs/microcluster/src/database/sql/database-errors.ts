/** The errors of the core tables. Their messages are compatible with Go members (protocol.md, "Join token"). */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';

const TAKEN = {
  name: 'NAME_TAKEN',
  address: 'ADDRESS_TAKEN',
  certificate: 'CERTIFICATE_TAKEN',
} as const;

/** 409: another row already has this name, address or certificate. */
export function memberExists(column: keyof typeof TAKEN): MicroclusterError {
  const reason = `This "core_cluster_members" entry already exists (same ${column})`;
  return new MicroclusterError('CONFLICT', { reason }, { reason: TAKEN[column] });
}

/** 404: the member has no row. */
export function memberNotFound(): MicroclusterError {
  return new MicroclusterError('RECORD_NOT_FOUND', { what: 'CoreClusterMember' });
}

/** This member has no row, because it was removed while it was offline. Its start fails. */
export function localRowMissing(name: string): MicroclusterError {
  const reason = `Failed to update schema version when joining cluster: Updated 0 rows instead of 1 (member "${name}" is not in the member table)`;
  return new MicroclusterError('FAILED', { reason });
}

/** 409: a token with this name exists. */
export function tokenExists(name: string): MicroclusterError {
  const reason = `A token for "${name}" exists already, revoke it first: UNIQUE constraint failed: core_token_records.name`;
  return specificError('TOKEN_EXISTS', reason);
}

/** 403: the token has expired. */
export function tokenExpired(): MicroclusterError {
  return specificError('TOKEN_EXPIRED', 'Token expired', { verbatim: true });
}

/** 409: another member has presented the token and is still joining. */
export function tokenInUse(name: string): MicroclusterError {
  return specificError('TOKEN_IN_USE', `The token for "${name}" is being used by another join`);
}

/** 404: the token does not exist, or is spent. */
export function tokenNotFound(): MicroclusterError {
  return new MicroclusterError(
    'RECORD_NOT_FOUND',
    { what: 'CoreTokenRecord' },
    { reason: 'TOKEN_NOT_FOUND' },
  );
}
