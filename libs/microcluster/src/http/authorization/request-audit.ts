/** Builds the audit entry of one request. */
import { describeError } from '../../errors/error-mapping.js';
import type { Actor } from '../access/actor.js';
import type { AuditDetails, AuditOutcome, AuditRecord } from './audit-log.js';
import { INTERRUPTED } from './decide-outcome.js';

/** The parts of a route that determine its entry. */
export interface AuditedRoute {
  readonly method: string;
  readonly path: string;
  readonly audit?: string | false | undefined;
}

/** How a request ended, if it has. */
export type RequestResult =
  | 'running'
  | { readonly outcome: AuditOutcome; readonly code: string | undefined }
  | { readonly status: number; readonly code?: string | undefined }
  | { readonly error: unknown; readonly handler: 'not-run' | 'failed' | 'aborted' };

export class RequestAudit {
  /** `undefined` if the request is not recorded. */
  private details: AuditDetails | undefined;

  constructor(
    private readonly route: AuditedRoute,
    private readonly params: Readonly<Record<string, string>>,
  ) {
    const isRecorded = route.audit === undefined ? route.method !== 'GET' : route.audit !== false;
    this.details = isRecorded ? {} : undefined;
  }

  /** Refines the entry, or drops it. The last call decides whether there is one. */
  readonly update = (details: AuditDetails | false): void => {
    this.details = details === false ? undefined : { ...this.details, ...details };
  };

  /** Anonymous requests have no entry, so that unauthenticated clients cannot fill the log. */
  entry(caller: Actor, source: string, result: RequestResult): AuditRecord | undefined {
    const { route, params, details } = this;
    const actor = details?.actor ?? caller;
    if (details === undefined || actor.kind === 'anonymous') return undefined;
    const { outcome, code } = outcomeOf(result);
    return {
      actor,
      action: details.action ?? (route.audit || `${route.method} ${route.path}`),
      target: (details.target ?? Object.values(params).join('/')) || undefined,
      outcome,
      detail: [details.detail, code].filter(Boolean).join('; ') || undefined,
      source,
    };
  }
}

export function outcomeOf(result: RequestResult): {
  outcome: AuditOutcome;
  code?: string | undefined;
} {
  if (result === 'running') return { outcome: 'unknown' };
  if ('outcome' in result) return result;
  if ('status' in result) {
    if (result.status < 400) return { outcome: 'succeeded' };
    const { code = `HTTP ${result.status}` } = result;
    return { outcome: INTERRUPTED.has(code) ? 'unknown' : 'failed', code };
  }
  const { status, reason, code = `HTTP ${status}` } = describeError(result.error);
  if (code === 'SCOPE_MISSING') return { outcome: 'denied', code };
  // A handler that was interrupted may have made a part of its change. A rejection is definite, or any caller could add
  // unknown outcomes by disconnecting. The exception is 401, with which an ended credential interrupts a handler.
  const isUnknown =
    (result.handler === 'aborted' && (status >= 500 || status === 401)) ||
    (result.handler === 'failed' && (INTERRUPTED.has(code) || reason === 'OUTCOME_UNKNOWN'));
  return { outcome: isUnknown ? 'unknown' : 'failed', code: reason ?? code };
}
