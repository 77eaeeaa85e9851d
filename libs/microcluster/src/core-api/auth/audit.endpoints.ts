/** The endpoints that read the audit log. Go Microcluster has none. */
import { Injectable } from '@nestjs/common';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest, type RawReply } from '../../http/core-router/core-route.js';
import { AuditTrail } from '../../auth/audit/audit-trail.js';
import { matchingRows, pageOfRows } from '../../lists/array-list.js';
import { exportList } from '../../lists/export-list.js';
import { parseListQuery, type ListQuery } from '../../lists/list-query.js';
import {
  AUDIT_LIST_PATH,
  AUDIT_PATH,
  auditEntrySchema,
  auditListSchema,
  auditPageSchema,
  MAX_AUDIT_PAGE,
  type AuditEntry,
  type AuditList,
  type AuditPage,
} from '../../protocol/audit.js';

const DEFAULT_LIMIT = 100;
/** More than the log retains. */
const ALL_ENTRIES = 1_000_000;
const READ = { scope: 'audit', listeners: [UNIX_LISTENER], allowedBeforeInit: true };

const FIELDS = auditEntrySchema.keyof().options;
/** Without the ID, whose digits would match many searches. */
const COLUMNS = FIELDS.filter((name) => name !== 'id').map((name) => ({
  name,
  value: (entry: AuditEntry) => entry[name],
}));
const LIST_QUERY = {
  search: 'Only the entries that contain this text, in any case.',
  'contains.actor':
    'A filter. Its name is `contains`, `is`, `not`, `min` or `max`, a period, and a field.',
  sort: 'The field to sort by. By default, the newest entry comes first.',
  order: '`asc` or `desc`.',
};

@Injectable()
export class AuditEndpoints {
  constructor(private readonly trail: AuditTrail) {}

  @CoreRoute('GET', AUDIT_PATH, {
    ...READ,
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

  @CoreRoute('GET', AUDIT_LIST_PATH, {
    ...READ,
    doc: {
      summary: 'Search the audit log',
      query: { ...LIST_QUERY, offset: 'The number of entries to skip.' },
      reply: auditListSchema,
    },
  })
  async search({ query }: CoreRequest): Promise<AuditList> {
    const list = parseListQuery(query);
    const { entries, complete } = await this.matching(list);
    return { ...pageOfRows(entries, list.offset), complete };
  }

  @CoreRoute('GET', `${AUDIT_LIST_PATH}/export`, {
    ...READ,
    audit: 'audit.export',
    doc: {
      summary: 'Download the matching entries of the audit log',
      query: { ...LIST_QUERY, format: '`csv` or `json`.' },
      rawType: 'text/csv',
    },
  })
  export({ query }: CoreRequest): Promise<RawReply> {
    return exportList(query, async () => {
      const { entries, complete } = await this.matching(parseListQuery(query));
      if (!complete) {
        const reason = 'The export would be incomplete, because the database is unavailable';
        throw new MicroclusterError('UNAVAILABLE', { reason });
      }
      return { columns: FIELDS, rows: entries.map((entry) => FIELDS.map((name) => entry[name])) };
    });
  }

  /** The log is small, and a part of it is only in this member's memory, so the query does not run in SQL. */
  private async matching(query: ListQuery): Promise<Omit<AuditPage, 'next'>> {
    const { entries, complete } = await this.trail.read({ limit: ALL_ENTRIES });
    return { entries: matchingRows(entries, COLUMNS, query), complete };
  }
}
