/** Runs an operator's SQL (protocol.md, "SQL"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { rejectClusterTableChanges } from '../../database/tables/cluster-tables.js';
import { dumpDatabase } from '../../database/copy/sql-dump.js';
import { withPriority } from '../../database/engine/priority-engine.js';
import { runSqlBatch } from '../../database/sql/sql-batch.js';
import { previewSqlBatch } from '../../database/sql/sql-preview.js';
import { summarizeWrites } from '../../database/sql/sql-summary.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import {
  CoreRoute,
  type CoreRequest,
  type CoreRouteOptions,
} from '../../http/core-router/core-route.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { sqlBatchSchema, sqlDumpSchema, sqlQuerySchema } from '../../protocol/schemas.js';
import { sqlPreviewSchema } from '../../protocol/sql-preview.js';

/** The timeout of one request. */
const SQL_TIMEOUT_MS = 30_000;
const DUMP = {
  scope: 'sql',
  audit: 'sql.dump',
  listeners: [UNIX_LISTENER],
  doc: {
    summary: 'Dump the database as SQL',
    query: { schema: '`1` dumps only the schema.' },
    reply: sqlDumpSchema,
  },
} satisfies CoreRouteOptions;
const BATCH = {
  scope: 'sql',
  audit: 'sql.run',
  listeners: [UNIX_LISTENER],
  doc: {
    summary: 'Run SQL statements',
    query: {
      transaction: '`1` runs the statements in one transaction.',
      read_only: '`1` rejects the first statement that would change anything.',
      preview: '`1` returns results of bounded size, with the storage class of each value.',
    },
    body: sqlQuerySchema,
    reply: z.union([sqlBatchSchema, sqlPreviewSchema]),
  },
} satisfies CoreRouteOptions;

@Injectable()
export class SqlEndpoints {
  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
  ) {}

  @CoreRoute('GET', '/core/internal/sql', DUMP)
  @CoreRoute('GET', '/core/control/sql', DUMP)
  async dump({ query, signal }: CoreRequest) {
    const text = await dumpDatabase(withPriority(this.runtime.opened.sql), {
      schemaOnly: query.get('schema') === '1',
      signal: this.withTimeout(signal),
    });
    return encodeValue(sqlDumpSchema, { text });
  }

  @CoreRoute('POST', '/core/internal/sql', BATCH)
  @CoreRoute('POST', '/core/control/sql', BATCH)
  async batch({ audit, body, query, signal }: CoreRequest) {
    const { query: text } = parseValue(sqlQuerySchema, body, 'SQLQuery');
    const readOnly = query.get('read_only') === '1';
    const writes = readOnly ? undefined : summarizeWrites(text);
    audit(writes === undefined ? false : { detail: writes });
    rejectClusterTableChanges(text);
    const sql = this.runtime.observedSql;
    const options = {
      transaction: query.get('transaction') === '1',
      readOnly,
      signal: this.withTimeout(signal),
    };
    if (query.get('preview') === '1') return previewSqlBatch(sql, text, options);
    return encodeValue(sqlBatchSchema, await runSqlBatch(sql, text, options));
  }

  private withTimeout(client: AbortSignal): AbortSignal {
    return anySignal(client, this.daemon.drained, timeLimit(SQL_TIMEOUT_MS));
  }
}
