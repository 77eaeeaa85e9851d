/** Builds audit entries of bounded size, and pages through them. */
import type { AuditQuery } from '../../database/tables/audit-table.js';
import type { AuditEntry, AuditPage } from '../../protocol/audit.js';

/** What the router knows about a request. */
export interface EntryFields {
  readonly actor: { readonly name: string; readonly kind: string };
  readonly action: string;
  readonly outcome: AuditEntry['outcome'];
  readonly target?: string | undefined;
  readonly detail?: string | undefined;
  readonly source?: string | undefined;
}

const MAX_NAME_LENGTH = 256;
const MAX_DETAIL_LENGTH = 1_000;

/** IDs sort by time, and within one millisecond of one process by `count`. */
export function idOf(time: Date, count: number, processId: string): string {
  return `${hex(time.getTime(), 12)}${hex(count, 8)}${processId}`;
}

export function toEntry(
  { actor, action, outcome, target, detail, source }: EntryFields,
  { id, time, member }: Pick<AuditEntry, 'id' | 'time' | 'member'>,
): AuditEntry {
  return {
    id,
    time,
    member,
    actor: oneLine(actor.name, MAX_NAME_LENGTH),
    kind: actor.kind,
    source: source ? oneLine(source, MAX_NAME_LENGTH) : null,
    action: oneLine(action, MAX_NAME_LENGTH),
    target: target ? oneLine(target, MAX_NAME_LENGTH) : null,
    outcome,
    detail: detail ? oneLine(detail, MAX_DETAIL_LENGTH) : null,
  };
}

/** Of two versions of an entry, the one with a known outcome wins. */
export function pageOf(
  entries: readonly AuditEntry[],
  { limit, before, actor }: AuditQuery,
): Omit<AuditPage, 'complete'> {
  const byId = new Map<string, AuditEntry>();
  for (const entry of entries) {
    const isSelected =
      (before === undefined || entry.id < before) && (actor === undefined || entry.actor === actor);
    const isFinal = (byId.get(entry.id)?.outcome ?? 'unknown') !== 'unknown';
    if (isSelected && !isFinal) byId.set(entry.id, entry);
  }
  const page = [...byId.values()].toSorted((a, b) => (a.id < b.id ? 1 : -1)).slice(0, limit);
  return { entries: page, next: byId.size > limit ? (page.at(-1)?.id ?? null) : null };
}

/** Replaces the characters with which a text could forge or reorder lines on a terminal. */
function oneLine(text: string, maxLength: number): string {
  const short = text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text;
  return short.replaceAll(/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, (character) =>
    /\s/.test(character) ? ' ' : '\uFFFD',
  );
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
