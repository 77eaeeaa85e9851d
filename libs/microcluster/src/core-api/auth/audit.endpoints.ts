/** `GET /core/1.0/audit`. Go Microcluster has no such endpoint. */
import { Injectable } from '@nestjs/common';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { AuditTrail } from '../../auth/audit/audit-trail.js';
import {
  AUDIT_PATH,
  auditPageSchema,
  MAX_AUDIT_PAGE,
  type AuditPage,
} from '../../protocol/audit.js';

const DEFAULT_LIMIT = 100;

@Injectable()
export class AuditEndpoints {
  constructor(private readonly trail: AuditTrail) {}

  @CoreRoute('GET', AUDIT_PATH, {
    scope: 'audit',
    listeners: [UNIX_LISTENER],
    allowedBeforeInit: true,
    doc: {
      summary: 'List the audit log, newest first',
      query: {
        limit: `The number of entries, from 1 to ${MAX_AUDIT_PAGE}. Default ${DEFAULT_LIMIT}.`,
        before: 'The `next` value of the previous response.',
        actor: 'Only the entries of the actor with this name.',
      },
      reply: auditPageSchema,
    },
  })
  list({ query }: CoreRequest): Promise<AuditPage> {
    const limit = Number(query.get('limit') || DEFAULT_LIMIT);
    if (!Number.isInteger(limit) || limit < 1 || limit > MAX_AUDIT_PAGE) {
      throw new InvalidValueError(`The limit must be a whole number from 1 to ${MAX_AUDIT_PAGE}`);
    }
    const before = query.get('before') || undefined;
    if (before !== undefined && !/^[\da-f]{28}$/.test(before)) {
      throw new InvalidValueError('"before" must be the ID of an audit entry');
    }
    const actor = query.get('actor') || undefined;
    if (actor?.includes('\0')) throw new InvalidValueError('"actor" must not contain NUL');
    return this.trail.read({ limit, before, actor });
  }
}
