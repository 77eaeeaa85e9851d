/** The responses under `/core/features/console/pages`. The UI imports this file, so it has only types. */
import type { ListPage } from '@microcluster/nest/lists';

/** An item of `GET console/pages`. */
export interface PageSummary {
  readonly id: string;
  readonly title: string;
  readonly description: string | null;
}

export type ColumnType = 'text' | 'number' | 'bytes' | 'time' | 'status';

/** The color of a status badge. */
export type StatusTone = 'good' | 'info' | 'warning' | 'critical' | 'neutral';

/** A time is an RFC 3339 string. A value that does not fit the type of its column is text. */
export type Cell = string | number | boolean | null;

export interface PageColumn {
  readonly name: string;
  readonly label: string;
  readonly type: ColumnType;
  readonly tones: Readonly<Record<string, StatusTone>>;
}

export interface TableColumn extends PageColumn {
  readonly sortable: boolean;
  readonly filterable: boolean;
}

export interface PageRow {
  /** `null` if the page has neither row actions nor `details()`, and the row has no key. */
  readonly key: string | null;
  /** Parallel to the columns. */
  readonly cells: readonly Cell[];
  /** The IDs of the row actions whose condition the row meets. */
  readonly actions: readonly string[];
}

export type FieldType = 'text' | 'password' | 'number' | 'checkbox' | 'select';
export type FieldValue = string | number | boolean;

/** A chosen file, with its content in base64. */
export interface SentFile {
  readonly name: string;
  readonly content: string;
}
export type SentValue = FieldValue | SentFile;

export interface PageField {
  readonly name: string;
  readonly label: string;
  readonly type: FieldType | 'multiline' | 'file';
  /** The limit of a multi-line text or a file. */
  readonly maxBytes?: number;
  /** Set if the initial value comes from the row. */
  readonly isPrefilled?: true;
  readonly choices: readonly string[];
  readonly required: boolean;
  readonly default: FieldValue | null;
  readonly hint: string | null;
}

export interface PageAction {
  readonly id: string;
  readonly label: string;
  readonly on: 'row' | 'page';
  readonly scope: string;
  readonly confirm: string | null;
  readonly danger: boolean;
  readonly fields: readonly PageField[];
  /** Has `{name}` for a field, or for the row's key. */
  readonly command: string | null;
}

/** Response of `GET console/pages/{id}`, which takes the query of a list. */
export interface PageTable extends PageSummary, ListPage<PageRow> {
  /** The name of the property that `PageRow.key` holds. */
  readonly key: string;
  readonly columns: readonly TableColumn[];
  readonly actions: readonly PageAction[];
}

/** Response of `GET console/pages/{id}/details?key=`. */
export interface RowDetails {
  readonly columns: readonly PageColumn[];
  readonly cells: readonly Cell[];
}

/** Response of `GET console/pages/{id}/actions/{action}?key=`: the values of the prefilled fields. */
export type PrefilledValues = Readonly<Record<string, FieldValue>>;

/** Body of `POST console/pages/{id}/actions/{action}`. The query of the list says where the row was listed. */
export interface ActionRequest {
  readonly key?: string;
  readonly input?: Readonly<Record<string, SentValue>>;
}

/** Its response. */
export interface ActionResult {
  readonly message: string | null;
}
