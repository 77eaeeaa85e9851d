/** Appends migrations to the list, and keeps the file's comments, quotes and line ends. */
import { dirname, relative } from 'node:path';
import { Visitor } from 'rolldown/utils';
import { importsOf, type MigrationList } from './find-list.js';
import type { MigrationFile } from './migration-file.js';

const FRAMEWORK = '@microcluster/nest';
const MAX_LINE_LENGTH = 100;
const COMMENT = /\/\/.*|\/\*[^]*?\*\//g;

type Entry = Pick<MigrationFile, 'path' | 'className' | 'kind'>;

/** Replaces the text from `start` to `end`, or inserts at `start`. */
interface Edit {
  readonly start: number;
  readonly end?: number;
  readonly text: string;
}

/** @returns the file's new text, or `undefined` if the file uses the name of a mark for something else */
export function appendToList(list: MigrationList, entries: readonly Entry[]): string | undefined {
  const imported = importsOf(list)
    .filter(({ source }) => source.value === FRAMEWORK)
    .flatMap(({ specifiers }) => specifiers.map(({ local }) => local.name));
  const marks = marksOf(entries).filter((mark) => !imported.includes(mark));
  const identifiers = new Set<string>();
  new Visitor({ Identifier: ({ name }) => void identifiers.add(name) }).visit(list.program);
  if (marks.some((mark) => identifiers.has(mark))) return undefined;

  const lineEnd = list.text.includes('\r\n') ? '\r\n' : '\n';
  return [...importEdits(list, entries, marks), ...arrayEdits(list, entries.map(expressionOf))]
    .sort((a, b) => a.start - b.start)
    .reduceRight(
      (all, { start, end = start, text }) =>
        all.slice(0, start) + text.replaceAll(/\r?\n/g, lineEnd) + all.slice(end),
      list.text,
    );
}

/** What to add by hand, with import paths for a file in `src`. */
export function describeAdditions(entries: readonly Entry[]): string[] {
  return [
    'Cannot edit the list of migrations. Append this to the "migrations" option of MicroclusterModule:',
    ...entries.map((entry) => `  ${expressionOf(entry)},`),
    'A file in src needs these imports for that:',
    ...[...markImport(marksOf(entries)), ...entries.map((it) => classImport(it, 'src', '.js'))].map(
      (line) => `  ${line}`,
    ),
  ];
}

function marksOf(entries: readonly Entry[]): string[] {
  return entries.map(({ kind }) => kind).filter((kind) => kind !== 'unmarked');
}

function expressionOf({ kind, className }: Entry): string {
  return kind === 'unmarked' ? className : `${kind}(${className})`;
}

function markImport(marks: readonly string[]): string[] {
  return marks.length === 0 ? [] : [`import { ${marks.join(', ')} } from '${FRAMEWORK}';`];
}

function classImport({ className, path }: Entry, folder: string, extension: string): string {
  const file = relative(folder, path).replace(/\.ts$/, extension);
  return `import { ${className} } from '${file.startsWith('../') ? '' : './'}${file}';`;
}

function importEdits(list: MigrationList, entries: readonly Entry[], marks: string[]): Edit[] {
  const imports = importsOf(list);
  const [first, last] = [imports[0], imports.at(-1)];
  const model = imports.findLast(({ source }) => /^\..*(?<!\.json)$/.test(source.value));
  const extension = model ? (/\.[jt]s$/.exec(model.source.value)?.[0] ?? '') : '.js';
  const quote = last?.source.raw?.charAt(0) ?? "'";
  const lines = (texts: string[]): string =>
    texts.map((text) => `${text.replaceAll("'", quote)}\n`).join('');
  const classes = lines(entries.map((it) => classImport(it, dirname(list.path), extension)));
  if (first === undefined || last === undefined) {
    const start = list.text.startsWith('\uFEFF') ? 1 : 0;
    return [{ start, text: `${lines(markImport(marks))}${classes}\n` }];
  }
  const specifier = imports
    .filter(({ source, importKind }) => source.value === FRAMEWORK && importKind !== 'type')
    .flatMap(({ specifiers }) => specifiers)
    .find(({ type }) => type === 'ImportSpecifier');
  const [comment = ''] = /^[ \t]*\/\/.*/.exec(list.text.slice(last.end)) ?? [];
  return [
    specifier === undefined
      ? { start: first.start, text: lines(markImport(marks)) }
      : { start: specifier.start, text: marks.map((mark) => `${mark}, `).join('') },
    { start: last.end + comment.length, text: `\n${classes.trimEnd()}` },
  ];
}

function arrayEdits({ text, array }: MigrationList, added: readonly string[]): Edit[] {
  const elements = array.elements.filter((it) => it !== null);
  const last = elements.at(-1);
  const end = last?.end ?? array.start + 1;
  const tail = text.slice(end, array.end - 1);
  const lineBefore = (at: number): string => text.slice(text.lastIndexOf('\n', at) + 1, at);
  const indentAt = (at: number): string => /^[ \t]*/.exec(lineBefore(at))?.[0] ?? '';
  const rows = (items: readonly string[], indent: string): string =>
    items.map((item) => `\n${indent}${item},`).join('');
  const outer = indentAt(array.start);

  if (tail.includes('\n')) {
    const needsComma = last !== undefined && !tail.replaceAll(COMMENT, '').includes(',');
    const indent = last === undefined ? `${outer}  ` : indentAt(last.start);
    return [
      { start: end, text: needsComma ? ',' : '' },
      { start: end + tail.trimEnd().length, text: rows(added, indent) },
    ];
  }
  const inline = `${last === undefined ? '' : ', '}${added.join(', ')}`;
  const hasComment = text.slice(array.start, array.end).search(COMMENT) !== -1;
  if (hasComment || lineBefore(array.end - 1).length + inline.length + 2 <= MAX_LINE_LENGTH) {
    return [{ start: end, text: inline }];
  }
  const all = [...elements.map((it) => text.slice(it.start, it.end)), ...added];
  return [{ start: array.start, end: array.end, text: `[${rows(all, `${outer}  `)}\n${outer}]` }];
}
