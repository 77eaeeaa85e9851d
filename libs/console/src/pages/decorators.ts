/** The decorators with which an application adds pages to the console. */
import 'reflect-metadata';
import { NeedsProvider, type Actor } from '@microcluster/nest';
import type { ListQuery } from '@microcluster/nest/lists';
import type { FindOptionsRelations, FindOptionsWhere, ObjectLiteral, Repository } from 'typeorm';
import type { ColumnType, FieldType, FieldValue, StatusTone } from './pages.types.js';

type MaybePromise<T> = T | Promise<T>;
/** A {@link ConsoleRepositoryRows}. It also accepts a result whose `'DESC'` TypeScript has widened to `string`. */
type Listed<Row> = { readonly repository: { find(): Promise<Row[]> } };

export interface ConsoleColumn {
  /** Default: derived from the property's name, so `createdAt` becomes "Created at". */
  readonly label?: string;
  /** Default: `time` for a `Date`, and otherwise `text`. A `time` can also be a string, or Unix milliseconds. */
  readonly type?: ColumnType;
  /** Shows the value as a badge, with a color for each value: `{ ready: 'good', failed: 'critical' }`. */
  readonly tones?: Readonly<Record<string, StatusTone>>;
  /** Shows the property in the row's details, but not in the table. */
  readonly detailsOnly?: boolean;
  /**
   * Whether users can sort by the column. Default: `true`, except for a repository's column with a transformer, and if
   * `list()` returns `{ rows, total }`.
   */
  readonly sortable?: boolean;
  /** Whether users can filter by the column. It has the same default as `sortable`. */
  readonly filterable?: boolean;
}

export interface ConsolePageOptions {
  /** The page's name in URLs and in the audit log. Default: derived from the title. */
  readonly id?: string;
  /** A sentence below the title. */
  readonly description?: string;
  /** The scope that is needed to read the page. Default: `pages`, which only `admin` includes. */
  readonly scope?: string;
  /** The property that identifies a row, for details and row actions. Default: `id`. */
  readonly key?: string;
  /**
   * The properties to show, with a label or options for each. No others are sent. Default: all properties, except the
   * columns with `select: false`.
   */
  readonly columns?: readonly string[] | Readonly<Record<string, string | ConsoleColumn>>;
}

export interface ConsoleContext {
  readonly actor: Actor;
  /** Aborts after 10 s for a read, and after an hour for an export. For an action, it aborts once the user has left and 60 s have passed. */
  readonly signal: AbortSignal;
}

/** What `list()` receives. Only a method that returns `{ rows, total }` needs to apply it. */
export interface ConsoleQuery extends ConsoleContext, ListQuery {
  readonly limit: number;
  /** Set if only the row with this key is needed, for its details or an action. */
  readonly key?: string | undefined;
}

/** The entities of a repository. The database searches, filters, sorts and pages them. */
export interface ConsoleRepositoryRows<Row extends ObjectLiteral = ObjectLiteral> {
  readonly repository: Repository<Row>;
  /** Restricts the rows, also for details, actions and exports. An empty array matches no row. */
  readonly where?: FindOptionsWhere<Row> | FindOptionsWhere<Row>[];
  /** The order until the user sorts by a column. */
  readonly order?: { readonly [Property in keyof Row]?: 'ASC' | 'DESC' };
  readonly relations?: FindOptionsRelations<Row>;
}

/** The rows from `offset` on, and the number of all rows that match the search. */
export interface ConsoleRows<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

/** The methods of a `@ConsolePage()` class. */
export interface ConsolePageProvider<Row extends object = object> {
  /** Return a repository or an array of all rows, which the console then searches and pages, or return one page. */
  list(query: ConsoleQuery): MaybePromise<readonly Row[] | ConsoleRows<Row> | Listed<Row>>;
  /** Properties that the details of a row show in addition to its columns. */
  details?(row: Row, context: ConsoleContext): MaybePromise<object>;
}

export interface ConsoleField<Row = unknown> {
  /** Default: derived from the field's name. */
  readonly label?: string;
  /** A `number` gives a `bigint` for an integer beyond 2^53. Default: `select` if there are `choices`, and otherwise `text`. */
  readonly type?: FieldType;
  readonly choices?: readonly string[];
  /** Default: `true`. An optional field that is left empty is missing from `input`. */
  readonly required?: boolean;
  readonly default?: FieldValue;
  /** A sentence below the field. */
  readonly hint?: string;
  /** Asks for text with line breaks, which `input` has as `\n`. */
  readonly multiline?: boolean;
  /** Asks for a file, which `input` has as a {@link ConsoleFile}. */
  readonly file?: boolean;
  /** The size limit of a multi-line text or a file. Default: 64 KiB. All fields of an action can have 2 MiB together. */
  readonly maxBytes?: number;
  /** The initial value of a row action's field. `true` takes the row's property that has the field's name. */
  readonly prefill?: boolean | ((row: Row) => FieldValue | bigint | null | undefined);
}

/** The value of a field with `file`. */
export interface ConsoleFile {
  /** The name on the user's machine. Never use it as a path. */
  readonly name: string;
  readonly bytes: Buffer;
  /** Decodes UTF-8, or UTF-16 with a byte order mark, to text with `\n` as line breaks. Rejects other files beside the field. */
  text(): string;
}

export interface ConsoleActionOptions<Row = never> {
  /** Whether the action applies to one row or to the page. Default: `row`. */
  readonly on?: 'row' | 'page';
  /** The scope that is needed in addition to the page's. Default: `pages`, which only `admin` includes. */
  readonly scope?: string;
  /** What the user should know before confirming. */
  readonly confirm?: string;
  /** Marks an action that destroys something. */
  readonly danger?: boolean;
  /** The values to ask for, with a label or options for each. */
  readonly fields?: Readonly<Record<string, string | ConsoleField<Row>>>;
  /** Whether a row offers the action. It is checked again before the action runs. */
  readonly when?: (row: Row) => boolean;
  /** The equivalent command, with `{name}` for a field or for the row's key. The console only displays it. */
  readonly command?: string;
}

/** What a `@ConsoleAction()` method receives. */
export interface ConsoleActionCall<
  Row = undefined,
  Input = Readonly<Record<string, FieldValue>>,
> extends ConsoleContext {
  /** The row, as `list()` has just returned it. `undefined` for a page action. */
  readonly row: Row;
  /** The values of the declared fields, each of its declared type. */
  readonly input: Input;
}

/** What the decorators record. `parsePage` validates it at startup. */
export interface DeclaredPage {
  readonly title: unknown;
  readonly options: unknown;
}

export interface DeclaredAction {
  readonly method: string;
  readonly label: unknown;
  readonly options: unknown;
}

/** The token that is provided if the console serves the pages. */
export const PAGES_SERVED = Symbol.for('@microcluster/console:pages-served');

const PAGE = Symbol.for('@microcluster/console:page');
const ACTIONS = Symbol.for('@microcluster/console:actions');

/**
 * Shows the rows of a provider's `list()` method as a page of the console.
 *
 * @example
 * \@ConsolePage('Volumes')
 * export class VolumesPage {
 *   list() {
 *     return [{ id: 1, name: 'backups' }];
 *   }
 * }
 */
export function ConsolePage(
  title: string,
  options: ConsolePageOptions = {},
): (target: abstract new (...args: never[]) => ConsolePageProvider) => void {
  return (target) => {
    Reflect.defineMetadata(PAGE, { title, options } satisfies DeclaredPage, target);
    NeedsProvider(
      PAGES_SERVED,
      '@ConsolePage() has no effect without the console. Add ConsoleModule.forRoot() to the imports of the root module',
    )(target);
  };
}

/**
 * Adds a button to a `@ConsolePage()`. The method can return a sentence for the user. The user also sees the message of
 * an `HttpException` that it throws.
 */
export function ConsoleAction<Row = never>(
  label: string,
  options: ConsoleActionOptions<Row> = {},
): <Method extends (call: ConsoleActionCall<never, never>) => unknown>(
  target: object,
  key: string,
  descriptor: TypedPropertyDescriptor<Method>,
) => void {
  return (target, method) => {
    const others = declaredActionsOf(target).filter((action) => action.method !== method);
    Reflect.defineMetadata(ACTIONS, [...others, { method, label, options }], target);
  };
}

export function declaredPageOf(provider: object): DeclaredPage | undefined {
  const type: unknown = provider.constructor;
  return typeof type === 'function' ? Reflect.getMetadata(PAGE, type) : undefined;
}

/** Includes inherited actions. */
export function declaredActionsOf(provider: object): readonly DeclaredAction[] {
  return Reflect.getMetadata(ACTIONS, provider) ?? [];
}
