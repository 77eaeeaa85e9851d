/** Describes a failed connection attempt: what was unreachable, why, and what to do. */
import { errorMessage, stringProperty } from '../errors/causes.js';
import { MicroclusterClientError } from '../errors/client-error.js';
import { explain, findSystemProblem } from '../errors/hints.js';
import { PROBLEMS } from '../errors/problems.js';

/** OpenSSL's error codes for a certificate that fails verification. */
const CERTIFICATE_ERROR = /^(DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED|UNABLE_TO_|CERT_|ERR_TLS_CERT_)/;

/** For each kind of target, the operations whose advice applies, most specific first, and the default for a certificate. */
const ADVICE = {
  socket: { operations: ['connect-socket'], untrusted: PROBLEMS.PEER_CERTIFICATE_UNKNOWN },
  member: { operations: ['connect-member'], untrusted: PROBLEMS.PEER_CERTIFICATE_UNKNOWN },
  management: {
    operations: ['connect-management', 'connect-member'],
    untrusted: PROBLEMS.MANAGEMENT_CERTIFICATE_UNKNOWN,
  },
} as const;

/** @param label the target, such as `the control socket /x` or `10.0.0.1:8443` */
export function describeConnectFailure(
  label: string,
  cause: unknown,
  kind: keyof typeof ADVICE = 'member',
): MicroclusterClientError {
  const { operations, untrusted } = ADVICE[kind];
  const isUntrusted = CERTIFICATE_ERROR.test(stringProperty(cause, 'code') ?? '');
  const problem =
    operations.map((operation) => findSystemProblem(operation, cause)).find(Boolean) ??
    (isUntrusted ? untrusted : undefined);
  const [firstLine] = errorMessage(cause).split('\n', 1);
  const details =
    problem === undefined ? `${firstLine}; ${PROBLEMS.CONNECT_FAILED.hint}` : explain(problem);
  const code = isUntrusted ? 'UNTRUSTED' : 'UNREACHABLE';
  return MicroclusterClientError.local(code, `Cannot connect to ${label}: ${details}`, cause);
}
