/** `microctl audit`: shows the audit log. */
import {
  AUDIT_PATH,
  auditEntrySchema,
  auditPageSchema,
  MAX_AUDIT_PAGE,
} from '@microcluster/nest/internal/protocol';
import { quoted } from '@microcluster/nest/operator-input';
import { z } from 'zod';
import { parseResponse, requestCurrent } from '../connection.js';
import { assertFormat, printListing } from '../output/render.js';
import { wrap } from '../output/wrap.js';
import type { Settings } from '../settings.js';
import { timeCell } from './access.js';

/** The width of the DETAIL column in tables, in characters. */
const DETAIL_WIDTH = 40;

/** Accepts the fields and outcomes that a later release adds. */
const pageSchema = auditPageSchema.extend({
  entries: auditEntrySchema.extend({ outcome: z.string() }).loose().array(),
});
type Page = z.infer<typeof pageSchema>;

/** The flags of the command. */
interface AuditOptions {
  readonly format: string;
  readonly limit: string;
  readonly actor?: string;
}

export async function showAuditLog(
  settings: Settings,
  { format, limit, actor }: AuditOptions,
): Promise<void> {
  assertFormat(format);
  if (!/^[1-9]\d*$/.test(limit))
    throw new Error(`Invalid limit ${quoted(limit)}: pass a positive whole number`);
  const { entries, complete } = await readEntries(settings, Number(limit), actor);
  await printListing(settings, format, {
    header: ['TIME', 'MEMBER', 'ACTOR', 'KIND', 'ACTION', 'TARGET', 'OUTCOME', 'DETAIL'],
    rows: entries.map(({ detail, ...entry }) => [
      timeCell(entry.time),
      entry.member,
      entry.actor,
      entry.kind,
      entry.action,
      entry.target ?? '',
      entry.outcome,
      format === 'table' ? wrap(detail ?? '', DETAIL_WIDTH) : (detail ?? ''),
    ]),
    objects: entries,
    isSorted: true,
  });
  if (!complete)
    settings.terminal.err(
      "Warning: the database is unavailable, so only this member's recent entries are shown\n",
    );
}

/** Follows the pages until it has `limit` entries or the log ends. */
async function readEntries(
  settings: Settings,
  limit: number,
  actor: string | undefined,
): Promise<Omit<Page, 'next'>> {
  const entries: Page['entries'] = [];
  let complete = true;
  let before: string | null = null;
  do {
    const query: Record<string, string> = {
      limit: String(Math.min(MAX_AUDIT_PAGE, limit - entries.length)),
      ...(actor !== undefined && { actor }),
      ...(before !== null && { before }),
    };
    const response = await requestCurrent(settings, 'GET', AUDIT_PATH, { query });
    const page = parseResponse(pageSchema, 'the audit log', response);
    entries.push(...page.entries);
    complete &&= page.complete;
    before = page.next;
  } while (before !== null && entries.length < limit);
  return { entries, complete };
}
