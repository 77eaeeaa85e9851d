/** Calls the methods of one `@ConsolePage()` provider, and turns their results into responses. */
import type { ListExport, ListQuery } from '@microcluster/nest/lists';
import { ConflictException } from '@nestjs/common';
import type { HiddenProperties } from '../hidden-columns.js';
import { columnsOf, describeColumn, isRow, MAX_COLUMNS, shorten, valueOf } from './cells.js';
import type { ActionDeclaration, PageDeclaration } from './declaration.js';
import type { ConsoleContext, ConsolePageProvider } from './decorators.js';
import type { Input } from './input.js';
import { PageRows } from './page-rows.js';
import type {
  ActionResult,
  FieldValue,
  PageField,
  PageRow,
  PageTable,
  PrefilledValues,
  RowDetails,
} from './pages.types.js';

const MAX_DETAIL_LENGTH = 10_000;
const MAX_MESSAGE_LENGTH = 1_000;

export class ApplicationPage {
  private readonly rows: PageRows;

  constructor(
    readonly declaration: PageDeclaration,
    private readonly provider: ConsolePageProvider,
    private readonly hidden: HiddenProperties,
  ) {
    this.rows = new PageRows(declaration, provider, hidden);
  }

  async table(query: ListQuery, context: ConsoleContext): Promise<PageTable> {
    const { id, title, description, key, actions } = this.declaration;
    const page = await this.rows.page(query, context);
    return {
      ...page,
      id,
      title,
      description,
      key,
      rows: page.rows.map((row): PageRow => ({
        key: this.rows.keyOf(row),
        cells: page.columns.map((column) => this.rows.cellOf(row, column)),
        actions: actions.filter((action) => offers(row, action)).map((action) => action.id),
      })),
      actions: actions.map(({ when: _when, prefills: _prefills, ...action }) => action),
    };
  }

  export(query: ListQuery, context: ConsoleContext): Promise<ListExport> {
    return this.rows.export(query, context);
  }

  async details(key: string, view: ListQuery, context: ConsoleContext): Promise<RowDetails> {
    const row = await this.rows.find(key, view, context);
    const extra: unknown = (await this.provider.details?.(row, context)) ?? {};
    if (!isRow(extra)) throw this.rows.misuse('details() must return an object');
    const own = this.declaration.columns ?? columnsOf([row], this.hidden);
    const added = columnsOf([extra], this.hidden).filter(
      ({ name }) => !own.some((it) => it.name === name),
    );
    const sourceOf = (name: string): object => {
      const isPath = name.includes('.') && valueOf(extra, name) !== undefined;
      const isNamed = this.declaration.columns !== undefined;
      const isShown = isNamed || !this.hidden.hasProperty(extra, name);
      return (Object.hasOwn(extra, name) || isPath) && isShown ? extra : row;
    };
    const columns = [...own, ...added]
      .slice(0, 2 * MAX_COLUMNS)
      .map((column) => describeColumn(column, [sourceOf(column.name)]));
    const cells = columns.map((it) => this.rows.cellOf(sourceOf(it.name), it, MAX_DETAIL_LENGTH));
    return { columns, cells };
  }

  /** Reads the row again, so that the action never depends on what the browser says about it. */
  async rowFor(
    action: ActionDeclaration,
    key: string,
    view: ListQuery,
    context: ConsoleContext,
  ): Promise<object> {
    const row = await this.rows.find(key, view, context);
    if (offers(row, action)) return row;
    throw new ConflictException(
      `"${action.label}" does not apply to "${key}" in its current state`,
    );
  }

  /** A value is never shortened, because the user would save the rest as the whole. */
  async prefilledValues(
    action: ActionDeclaration,
    key: string,
    view: ListQuery,
    context: ConsoleContext,
  ): Promise<PrefilledValues> {
    const row = await this.rowFor(action, key, view, context);
    const entries = action.fields.flatMap((field) => {
      const prefill = action.prefills.get(field.name);
      if (prefill === undefined) return [];
      // An empty value must not turn into the field's default.
      const found = prefill(row) ?? '';
      if (typeof found === 'object') {
        throw this.rows.misuse(
          `"${field.name}" is not text, a number or a boolean; set prefill to a function`,
        );
      }
      const value = asFieldValue(found, field);
      if (field.type === 'text' && /[\r\n]/.test(String(value))) {
        throw this.rows.misuse(
          `"${field.name}" has line breaks, which would be lost; set multiline`,
        );
      }
      return [[field.name, value] as const];
    });
    return Object.fromEntries(entries);
  }

  async run(
    action: ActionDeclaration,
    call: ConsoleContext & { row: object | undefined; input: Input },
  ): Promise<ActionResult> {
    const method = Reflect.get(this.provider, action.id);
    const result: unknown = await Reflect.apply(method, this.provider, [call]);
    return { message: typeof result === 'string' ? shorten(result, MAX_MESSAGE_LENGTH) : null };
  }
}

/** A number is sent as text, which keeps all its digits. */
function asFieldValue(value: unknown, { type }: PageField): FieldValue {
  if (type === 'checkbox') return Boolean(value);
  return String(type === 'number' && typeof value === 'boolean' ? Number(value) : value);
}

function offers(row: object, { on, when }: ActionDeclaration): boolean {
  return on === 'row' && (when === undefined || Boolean(when(row)));
}
