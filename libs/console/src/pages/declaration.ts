/** Validates what the decorators of one class declare. */
import { ConfigurationError } from '@microcluster/nest';
import { z } from 'zod';
import { labelOf, MAX_COLUMNS, valueOf, type Column } from './cells.js';
import { declaredActionsOf, type DeclaredAction, type DeclaredPage } from './decorators.js';
import { inputProblem } from './input.js';
import type { PageAction, PageField, PageSummary } from './pages.types.js';

/** The scope of pages and actions that declare none. */
export const DEFAULT_SCOPE = 'pages';

type RowFunction = (row: object) => unknown;

export interface ActionDeclaration extends PageAction {
  readonly when: RowFunction | undefined;
  /** By the name of the field. */
  readonly prefills: ReadonlyMap<string, RowFunction>;
}

export interface PageDeclaration extends PageSummary {
  readonly className: string;
  readonly scope: string;
  readonly key: string;
  readonly columns: readonly Column[] | undefined;
  readonly actions: readonly ActionDeclaration[];
}

const ID = /^[a-z\d][a-z\d-]{0,63}$/;
const MAX_FIELDS = 20;
const DEFAULT_MAX_BYTES = 64 * 1024;
/** In base64 or in JSON, this much input still fits into a request's 4 MiB. */
const MAX_INPUT_BYTES = 2 * 1024 * 1024;

function text(maxLength: number): z.ZodString {
  const rule = `must be text of 1 to ${maxLength} characters`;
  return z.string(rule).trim().min(1, rule).max(maxLength, rule);
}

const label = text(100);
const rowFunction = z.custom<RowFunction>((it) => typeof it === 'function', 'must be a function');
const sentence = text(1_000).optional();
const scope = text(100)
  .refine(
    (name) => !['public', 'authenticated', 'viewer', 'operator', 'admin'].includes(name),
    "must be a scope, such as 'volumes:read'; declare it with its preset in MicroclusterModule.forManagement({ scopes })",
  )
  .default(DEFAULT_SCOPE);

/** A record of options, in which a string is short for `{ label }`. */
function labeled<Options extends z.ZodType>(options: Options, max: number) {
  return z
    .record(
      text(100),
      z.preprocess((value) => (typeof value === 'string' ? { label: value } : value), options),
    )
    .refine((record) => Object.keys(record).length <= max, `must have at most ${max} entries`);
}

const columnSchema = z
  .strictObject({
    label: label.optional(),
    type: z.enum(['text', 'number', 'bytes', 'time', 'status']).optional(),
    tones: z
      .record(z.string(), z.enum(['good', 'info', 'warning', 'critical', 'neutral']))
      .optional(),
    detailsOnly: z.boolean().optional(),
    sortable: z.boolean().optional(),
    filterable: z.boolean().optional(),
  })
  .refine(
    ({ type = 'status', tones }) => tones === undefined || type === 'status',
    'has tones, so its type must be "status"',
  );

const pageSchema = z.strictObject({
  id: z.string().regex(ID, 'must be lowercase letters, digits and hyphens').optional(),
  description: sentence,
  scope,
  key: text(100).default('id'),
  columns: z.preprocess(
    (value) => (Array.isArray(value) ? Object.fromEntries(value.map((name) => [name, {}])) : value),
    labeled(columnSchema, MAX_COLUMNS)
      .refine(
        (columns) => Object.values(columns).some(({ detailsOnly }) => detailsOnly !== true),
        'must have a column for the table',
      )
      .optional(),
  ),
});

const fieldSchema = z
  .strictObject({
    label: label.optional(),
    type: z.enum(['text', 'password', 'number', 'checkbox', 'select']).optional(),
    choices: z.array(text(200)).min(1).max(200).optional(),
    required: z.boolean().default(true),
    default: z.union([z.string(), z.number(), z.boolean()]).optional(),
    hint: sentence,
    multiline: z.boolean().default(false),
    file: z.boolean().default(false),
    maxBytes: z.int().min(1).optional(),
    prefill: z.union([z.boolean(), rowFunction], 'must be true or a function').default(false),
  })
  .refine(
    ({ type = 'text', choices, multiline, file }) =>
      [type !== 'text' || choices !== undefined, multiline, file].filter(Boolean).length <= 1,
    'can have only one of a type, multiline and file',
  )
  .refine(
    ({ maxBytes, multiline, file }) => maxBytes === undefined || multiline || file,
    'can have maxBytes only with multiline or file',
  )
  .refine(
    ({ prefill, type, file }) => prefill === false || !(file || type === 'password'),
    'is a password or a file, which cannot be prefilled',
  )
  .refine(
    ({ type, choices }) => type === undefined || (type === 'select') === (choices !== undefined),
    'must have choices if and only if its type is "select"',
  );

const actionSchema = z.strictObject({
  on: z.enum(['row', 'page']).default('row'),
  scope,
  confirm: sentence,
  danger: z.boolean().default(false),
  fields: labeled(fieldSchema, MAX_FIELDS).default({}),
  when: rowFunction.optional(),
  command: sentence,
});

/** @throws ConfigurationError that names the class and the mistake */
export function parsePage(provider: object, declared: DeclaredPage): PageDeclaration {
  const className = provider.constructor.name;
  const where = `@ConsolePage() on ${className}`;
  const title = parse(text(40), declared.title, where, 'title');
  const options = parse(pageSchema, declared.options, where, 'options');
  const { id = idOf(title), key, columns } = options;
  if (!ID.test(id))
    throw mistake(where, `the title gives no ID; add one, such as { id: 'volumes' }`);
  if (typeof Reflect.get(provider, 'list') !== 'function') {
    throw mistake(where, 'the class needs a list() method that returns the rows');
  }
  return {
    className,
    id,
    title,
    description: options.description ?? null,
    scope: options.scope,
    key,
    columns: columns && Object.entries(columns).map(([name, column]) => ({ name, ...column })),
    actions: declaredActionsOf(provider).map((action) => parseAction(className, key, action)),
  };
}

function parseAction(className: string, key: string, declared: DeclaredAction): ActionDeclaration {
  const where = `@ConsoleAction() on ${className}.${declared.method}()`;
  const options = parse(actionSchema, declared.options, where, 'options');
  const { on, when, command } = options;
  const prefills = new Map<string, RowFunction>();
  for (const [name, { prefill }] of Object.entries(options.fields)) {
    if (prefill) prefills.set(name, prefill === true ? (row) => valueOf(row, name) : prefill);
  }
  if (on === 'page' && (when !== undefined || prefills.size > 0)) {
    throw mistake(where, 'a page action has no row, so it cannot have "when" or "prefill"');
  }
  const fields = Object.entries(options.fields).map(([name, field]) => toField(name, field));
  for (const field of fields) {
    const problem = field.default === null ? undefined : inputProblem(field, field.default);
    if (problem !== undefined) throw mistake(where, `fields.${field.name}.default: ${problem}`);
  }
  if (fields.reduce((sum, { maxBytes = 0 }) => sum + maxBytes, 0) > MAX_INPUT_BYTES) {
    throw mistake(where, 'the fields can have 2 MiB together; reduce their maxBytes');
  }
  const known = [
    ...(on === 'row' ? [key] : []),
    ...fields.filter(({ type }) => type !== 'password' && type !== 'file').map(({ name }) => name),
  ];
  for (const [placeholder, name = ''] of command?.matchAll(/\{(\w+)\}/g) ?? []) {
    if (known.includes(name)) continue;
    const usable = known.map((it) => `{${it}}`).join(', ') || 'none';
    throw mistake(where, `the command has ${placeholder}, but its placeholders can be: ${usable}`);
  }
  return {
    id: declared.method,
    label: parse(text(40), declared.label, where, 'label'),
    on,
    scope: options.scope,
    confirm: options.confirm ?? null,
    danger: options.danger,
    fields,
    command: command ?? null,
    when,
    prefills,
  };
}

function toField(name: string, field: z.output<typeof fieldSchema>): PageField {
  const large = field.file ? 'file' : field.multiline ? 'multiline' : undefined;
  return {
    name,
    label: field.label ?? labelOf(name),
    type: large ?? field.type ?? (field.choices === undefined ? 'text' : 'select'),
    ...(large && { maxBytes: field.maxBytes ?? DEFAULT_MAX_BYTES }),
    ...(field.prefill !== false && { isPrefilled: true }),
    choices: field.choices ?? [],
    required: field.required && field.type !== 'checkbox',
    default: field.default ?? null,
    hint: field.hint ?? null,
  };
}

function idOf(title: string): string {
  const letters = title.normalize('NFKD').replaceAll(/\p{M}/gu, '').toLowerCase();
  return (letters.match(/[a-z\d]+/g) ?? []).join('-');
}

function parse<T>(schema: z.ZodType<T>, value: unknown, where: string, what: string): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const problems = result.error.issues.map(
    ({ path, message }) => `${path.join('.') || what}: ${message}`,
  );
  throw mistake(where, problems.join('; '));
}

export function mistake(where: string, problem: string): ConfigurationError {
  return new ConfigurationError(`Invalid ${where}: ${problem}`);
}
