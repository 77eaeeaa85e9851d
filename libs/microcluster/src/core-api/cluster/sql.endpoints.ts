/** Runs an operator's SQL (protocol.md, "SQL"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { z } from 'zod';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { rejectClusterTableChanges } from '../../database/tables/cluster-tables.js';
import { writeDump } from '../../database/copy/sql-dump.js';
import { withPriority } from '../../database/engine/engine-wrappers.js';
import { escapedParts, textParts, type ResultOutput } from '../../database/sql/json-parts.js';
import { previewSqlBatch } from '../../database/sql/sql-preview.js';
import { writeSqlBatch, writeSqlStream } from '../../database/sql/sql-results.js';
import { summarizeWrites } from '../../database/sql/sql-summary.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import {
  CoreRoute,
  type CoreRequest,
  type CoreRouteOptions,
  type RawReply,
} from '../../http/core-router/core-route.js';
import { ENVELOPE_CONTENT_TYPE, successEnvelope } from '../../protocol/envelope.js';
import { parseValue } from '../../protocol/parse-body.js';
import { sqlBatchSchema, sqlDumpSchema, sqlQuerySchema } from '../../protocol/schemas.js';
import { sqlPreviewSchema } from '../../protocol/sql-preview.js';
import { SQL_DUMP_TYPE, SQL_RESULTS_TYPE } from '../../protocol/sql-stream.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';
import { sqlLimits } from './sql-limits.js';
import { spooledResponse, type ResponseFormat } from './spooled-response.js';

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

/** The success envelope, before and after its metadata. */
const [OPENING = '', CLOSING = ''] = successEnvelope(null).split('null');

function enveloped(before = '', after = ''): ResponseFormat {
  return { type: ENVELOPE_CONTENT_TYPE, around: [OPENING + before, after + CLOSING] };
}

function accepts({ headers }: CoreRequest, type: string): boolean {
  return headers.accept?.includes(type) === true;
}

@Injectable()
export class SqlEndpoints {
  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
    private readonly state: StateDirectory,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('GET', '/core/internal/sql', DUMP)
  @CoreRoute('GET', '/core/control/sql', DUMP)
  async dump(request: CoreRequest): Promise<RawReply> {
    const { query } = request;
    const engine = withPriority(this.runtime.opened.sql);
    const signal = this.withTimeout(request.signal);
    const isPlain = accepts(request, SQL_DUMP_TYPE);
    const format = isPlain ? { type: SQL_DUMP_TYPE } : enveloped('{"text":"', '"}');
    const options = { schemaOnly: query.get('schema') === '1', signal, limits: await sqlLimits() };
    return this.respond(request, format, (output) =>
      writeDump(engine, options, async (sql) => {
        for (const part of isPlain ? textParts(sql) : escapedParts(sql)) await output.write(part);
      }),
    );
  }

  @CoreRoute('POST', '/core/internal/sql', BATCH)
  @CoreRoute('POST', '/core/control/sql', BATCH)
  async batch(request: CoreRequest) {
    const { audit, body, query, signal } = request;
    const { query: text } = parseValue(sqlQuerySchema, body, 'SQLQuery');
    const readOnly = query.get('read_only') === '1';
    const writes = readOnly ? undefined : summarizeWrites(text);
    audit(writes === undefined ? false : { detail: writes });
    rejectClusterTableChanges(text);
    const sql = this.runtime.operatorSql;
    const options = {
      transaction: query.get('transaction') === '1',
      readOnly,
      signal: this.withTimeout(signal),
      limits: await sqlLimits(),
    };
    if (query.get('preview') === '1') return previewSqlBatch(sql, text, options);
    const isStream = accepts(request, SQL_RESULTS_TYPE);
    const write = isStream ? writeSqlStream : writeSqlBatch;
    return this.respond(request, isStream ? { type: SQL_RESULTS_TYPE } : enveloped(), (output) =>
      write(sql, text, { ...options, output }),
    );
  }

  private respond(
    { signal }: CoreRequest,
    format: ResponseFormat,
    produce: (output: ResultOutput) => Promise<void>,
  ): Promise<RawReply> {
    const space = { directory: this.state.path, minimumFreeBytes: this.args.minimumFreeBytes };
    return spooledResponse(space, format, signal, produce);
  }

  private withTimeout(client: AbortSignal): AbortSignal {
    return anySignal(client, this.daemon.drained, timeLimit(SQL_TIMEOUT_MS));
  }
}
