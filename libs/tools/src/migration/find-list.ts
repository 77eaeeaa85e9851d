/** Finds the array in the project's source that lists the application's migrations. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { parseSync, Visitor, type ESTree } from 'rolldown/utils';
import { isSource } from '../dev/source-watcher.js';

const LIST_NAME = /migrations$/i;

export interface MigrationList {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
  readonly program: ESTree.Program;
  readonly array: ESTree.ArrayExpression;
}

/**
 * @param folders the source folders of the application and its libraries
 * @param names the names of the migrations that the running application has
 * @returns `undefined` unless exactly one array fits
 */
export function findList(
  project: string,
  folders: readonly string[],
  names: readonly string[],
): MigrationList | undefined {
  const paths = folders
    .filter((folder) => existsSync(join(project, folder)))
    .flatMap((folder) =>
      readdirSync(join(project, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    );
  // A library's folder can be inside that of the application.
  const lists = [...new Set(paths)]
    .filter((path) => path.endsWith('.ts') && isSource(path, folders))
    .flatMap((path) => listsIn(path, readFileSync(join(project, path), 'utf8'), names));
  const exact = lists.filter(({ array }) => endsWith(array, names.at(-1)));
  const best = exact.length > 0 ? exact : lists;
  return best.length === 1 ? best[0] : undefined;
}

/** The folder that holds the project's migration files. */
export function migrationFolder(list: MigrationList | undefined, application: string): string {
  const standard = join(application, 'migrations');
  if (list === undefined) return standard;
  const files = importsOf(list)
    .filter(({ source }) => source.value.startsWith('.'))
    .map(({ source }) => join(dirname(list.path), source.value));
  const sibling = [list.path, ...files].findLast(
    (path) => /^\d{13}/.test(basename(path)) || basename(dirname(path)) === 'migrations',
  );
  return sibling === undefined ? standard : dirname(sibling);
}

export function importsOf({ program }: MigrationList): ESTree.ImportDeclaration[] {
  return program.body.filter((node) => node.type === 'ImportDeclaration');
}

function listsIn(path: string, text: string, names: readonly string[]): MigrationList[] {
  const { program } = parseSync(path, text);
  const arrays = new Set<ESTree.ArrayExpression>();
  const features: ESTree.Span[] = [];
  const addIfNamed = (key: ESTree.Node, value: ESTree.Node | null): void => {
    if (value?.type === 'TSAsExpression' || value?.type === 'TSSatisfiesExpression') {
      addIfNamed(key, value.expression);
    } else if (value?.type === 'ArrayExpression' && LIST_NAME.test(nameOf(key) ?? '')) {
      arrays.add(value);
    }
  };
  new Visitor({
    VariableDeclarator: ({ id, init }) => addIfNamed(id, init),
    Property: ({ key, value }) => addIfNamed(key, value),
    ArrayExpression(array) {
      if (endsWith(array, names.at(-1))) arrays.add(array);
    },
    CallExpression(call) {
      if (nameOf(call.callee) === 'forFeature') features.push(call);
    },
  }).visit(program);
  return [...arrays]
    .filter((array) => !features.some(({ start, end }) => start < array.start && array.end < end))
    .filter(
      ({ elements }) =>
        elements.length === names.length || elements.some((it) => it?.type === 'SpreadElement'),
    )
    .map((array) => ({ path, text, program, array }));
}

function endsWith({ elements }: ESTree.ArrayExpression, name: string | undefined): boolean {
  const last = elements.at(-1);
  const migration = last?.type === 'CallExpression' ? last.arguments[0] : last;
  return name !== undefined && nameOf(migration) === name;
}

function nameOf(node: ESTree.Node | null | undefined): string | undefined {
  if (node?.type === 'MemberExpression') return nameOf(node.property);
  return node?.type === 'Identifier' ? node.name : undefined;
}
