/** Turns the values that an application returns into cells of bounded size. */
import type { ExportValue } from '@microcluster/nest/lists';
import type { HiddenProperties } from '../hidden-columns.js';
import type { Cell, ColumnType, PageColumn, StatusTone } from './pages.types.js';

/** A column whose type may depend on the values. */
export interface Column {
  readonly name: string;
  readonly label?: string | undefined;
  readonly type?: ColumnType | undefined;
  readonly tones?: Readonly<Record<string, StatusTone>> | undefined;
  readonly detailsOnly?: boolean | undefined;
  readonly sortable?: boolean | undefined;
  readonly filterable?: boolean | undefined;
}

/** Whether a property of an object within a value must not be shown. */
export type IsHidden = HiddenProperties['hasProperty'];

export const MAX_COLUMNS = 50;

export function isRow(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function valueOf(row: object, name: string): unknown {
  if (name in row) return Reflect.get(row, name);
  // The column of an embedded entity has a path.
  return name
    .split('.')
    .reduce<unknown>((it, part) => (isRow(it) ? Reflect.get(it, part) : undefined), row);
}

/** One column for each property of the rows that is not hidden, in the order of their first appearance. */
export function columnsOf(rows: readonly object[], hidden: HiddenProperties): Column[] {
  const names = new Set(rows.flatMap((row) => Object.keys(row)));
  return [...names]
    .filter(
      (name) => !rows.some((row) => Object.hasOwn(row, name) && hidden.hasProperty(row, name)),
    )
    .slice(0, MAX_COLUMNS)
    .map((name) => ({ name }));
}

/** Fills in the defaults of a column, from its name and its values in `rows`. */
export function describeColumn(column: Column, rows: readonly object[]): PageColumn {
  const { name, label = labelOf(name), type, tones } = column;
  const hasDates = rows.some((row) => valueOf(row, name) instanceof Date);
  const inferred = tones === undefined ? (hasDates ? 'time' : 'text') : 'status';
  return { name, label, type: type ?? inferred, tones: tones ?? {} };
}

/** `createdAt` and `created_at` become "Created at". */
export function labelOf(name: string): string {
  const words = name
    .slice(0, 100)
    .replaceAll(/(\p{Ll}|\d)(\p{Lu})/gu, '$1 $2')
    .split(/[\s_.-]+/)
    .map((word) => (/^\p{Lu}{2}/u.test(word) ? word : word.toLowerCase()))
    .map((word) => (/^(?:id|ip|url|uuid)$/.test(word) ? word.toUpperCase() : word));
  return words
    .join(' ')
    .trim()
    .replace(/^./u, (first) => first.toUpperCase());
}

export function cellOf(
  value: unknown,
  type: ColumnType,
  maxLength: number,
  isHidden: IsHidden,
): Cell {
  if (value === undefined || value === null) return null;
  if (value instanceof Date || (type === 'time' && typeof value === 'number')) {
    // `toJSON()` returns null for an invalid date.
    return new Date(value).toJSON();
  }
  if (typeof value === 'boolean' || (typeof value === 'number' && Number.isFinite(value))) {
    return value;
  }
  const isSafeBigInt = typeof value === 'bigint' && Number.isSafeInteger(Number(value));
  return isSafeBigInt ? Number(value) : shorten(textOf(value, isHidden), maxLength);
}

/** Like {@link cellOf}, but with the whole value, its bytes and its structure. */
export function exportValueOf(value: unknown, type: ColumnType, isHidden: IsHidden): ExportValue {
  if (typeof value === 'bigint' || value instanceof Uint8Array) return value;
  const isStructure =
    typeof value === 'object' &&
    value !== null &&
    !(value instanceof Date || value instanceof Error);
  const json = isStructure ? jsonOf(value, isHidden) : undefined;
  return json === undefined ? cellOf(value, type, Infinity, isHidden) : { json };
}

export function shorten(text: string, maxLength: number): string {
  return text.length <= maxLength
    ? text
    : `${text.slice(0, maxLength - 1).replace(/\p{Cs}$/u, '')}…`;
}

function textOf(value: unknown, isHidden: IsHidden): string {
  if (typeof value === 'function') return '(function)';
  if (typeof value !== 'object') return String(value);
  if (ArrayBuffer.isView(value)) return `(${value.byteLength} bytes of binary data)`;
  if (value instanceof Error) return value.message;
  const items: unknown = value instanceof Set ? [...value] : value;
  if (Array.isArray(items) && items.every((item) => typeof item !== 'object'))
    return items.join(', ');
  return jsonOf(items, isHidden) ?? '(object)';
}

/** `undefined` for a circular value, such as an entity with relations in both directions. */
function jsonOf(root: unknown, isHidden: IsHidden): string | undefined {
  try {
    return JSON.stringify(root, function (this: object, name: string, value: unknown): unknown {
      if (isHidden(this, name)) return value === undefined ? value : '(hidden)';
      if (value instanceof Map) return Object.fromEntries(value);
      if (value instanceof Set) return [...value];
      return typeof value === 'bigint' ? String(value) : value;
    });
  } catch {
    return undefined;
  }
}
