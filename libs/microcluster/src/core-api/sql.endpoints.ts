/** Runs an operator's SQL, on the control socket only (protocol.md, "SQL"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Injectable } from '@nestjs/common';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { rejectClusterTableChanges } from '../database/schema/cluster-tables.js';
import { dumpDatabase } from '../database/schema/sql-dump.js';
import { runSqlBatch } from '../database/sql/sql-batch.js';
import { UNIX_LISTENER } from '../http/access/listener-names.js';
import {
  CoreRoute,
  type CoreRequest,
  type CoreRouteOptions,
} from '../http/core-routes/core-route.js';
import { encodeValue, parseValue } from '../protocol/parse-body.js';
import { sqlBatchSchema, sqlDumpSchema, sqlQuerySchema } from '../protocol/schemas.js';

/** The timeout of one request. */
const SQL_TIMEOUT_MS = 30_000;
const DUMP: CoreRouteOptions = {
  scope: 'sql',
  audit: 'sql.dump',
  listeners: [UNIX_LISTENER],
  doc: {
    summary: 'Dump the database as SQL',
    query: { schema: '`1` dumps only the schema.' },
    reply: sqlDumpSchema,
  },
};
const BATCH: CoreRouteOptions = {
  scope: 'sql',
  audit: 'sql.run',
  listeners: [UNIX_LISTENER],
  doc: {
    summary: 'Run SQL statements',
    query: { transaction: '`1` runs the statements in one transaction.' },
    body: sqlQuerySchema,
    reply: sqlBatchSchema,
  },
};

@Injectable()
export class SqlEndpoints {
  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
  ) {}

  @CoreRoute('GET', '/core/internal/sql', DUMP)
  dumpInternal(request: CoreRequest): Promise<unknown> {
    return this.dump(request);
  }

  @CoreRoute('GET', '/core/control/sql', DUMP)
  dumpControl(request: CoreRequest): Promise<unknown> {
    return this.dump(request);
  }

  @CoreRoute('POST', '/core/internal/sql', BATCH)
  batchInternal(request: CoreRequest): Promise<unknown> {
    return this.batch(request);
  }

  @CoreRoute('POST', '/core/control/sql', BATCH)
  batchControl(request: CoreRequest): Promise<unknown> {
    return this.batch(request);
  }

  private async dump({ query, signal }: CoreRequest): Promise<unknown> {
    const text = await dumpDatabase(this.runtime.opened.sql, {
      schemaOnly: query.get('schema') === '1',
      signal: this.withTimeout(signal),
    });
    return encodeValue(sqlDumpSchema, { text });
  }

  private async batch({ body, query, signal }: CoreRequest): Promise<unknown> {
    const { query: text } = parseValue(sqlQuerySchema, body, 'SQLQuery');
    rejectClusterTableChanges(text);
    const results = await runSqlBatch(this.runtime.opened.sql, text, {
      transaction: query.get('transaction') === '1',
      signal: this.withTimeout(signal),
    });
    return encodeValue(sqlBatchSchema, results);
  }

  private withTimeout(client: AbortSignal): AbortSignal {
    return AbortSignal.any([client, this.daemon.drained, timeLimit(SQL_TIMEOUT_MS)]);
  }
}
