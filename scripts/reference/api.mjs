/**
 * Generates `libs/NAME/api/ENTRY.txt`: the exports of each public entry point, and the types that they refer to. Users'
 * programs depend on these, so review every removed or changed line.
 */
import { readFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import ts from 'typescript';

const PACKAGES = ['cli', 'console', 'dqlite', 'microcluster', 'services', 'testing'];
const printer = ts.createPrinter({ removeComments: true });

/** Returns the reports by path. Reads the declaration files of the last build. */
export async function apiReports(root) {
  const entries = await entryPoints(root);
  const program = ts.createProgram(
    entries.map(({ types }) => types),
    {
      module: ts.ModuleKind.NodeNext,
      target: ts.ScriptTarget.ES2025,
      strict: true,
      skipLibCheck: true,
      noEmit: true,
      types: ['node'],
    },
  );
  return Object.fromEntries(entries.map((entry) => [entry.report, describe(program, entry, root)]));
}

/** The entry points outside `internal`, each with its import specifier, declaration file and report. */
export async function entryPoints(root) {
  return (await Promise.all(PACKAGES.map((name) => entriesOf(root, name)))).flat();
}

async function entriesOf(root, name) {
  const folder = join(root, 'libs', name);
  const manifest = JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'));
  return Object.entries(manifest.exports)
    .filter(([entry, { types }]) => types !== undefined && !entry.startsWith('./internal'))
    .map(([entry, { types }]) => ({
      specifier: join(manifest.name, entry),
      types: resolve(folder, types),
      report: `libs/${name}/api/${entry === '.' ? 'index' : entry.slice(2)}.txt`,
    }));
}

function describe(program, { types }, root) {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(types);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) return 'Exports nothing.\n';
  const origin = (symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

  const exported = checker.getExportsOfModule(module).toSorted(byName);
  const known = new Set(exported.map(origin));
  const referred = [];
  const describeAll = (symbols) =>
    symbols.map(({ name, symbol }) => {
      const nodes = (symbol.declarations ?? []).map(statementOf);
      for (const node of new Set(nodes)) forEachReference(node, checker, note);
      const texts = [...new Set(nodes)].map((node) => text(node));
      return `${name === symbol.name ? '' : `// as ${name}\n`}${texts.join('\n')}`;
    });
  function note(symbol) {
    const found = origin(symbol);
    const isOurs = found.declarations?.every((node) => isStatementOf(root, statementOf(node)));
    if (isOurs !== true || known.has(found)) return;
    known.add(found);
    referred.push({ name: found.name, symbol: found });
  }

  const own = describeAll(
    exported.map((symbol) => ({ name: symbol.name, symbol: origin(symbol) })),
  );
  const others = [];
  // Referenced types can refer to further types.
  while (referred.length > 0) others.push(...describeAll(referred.splice(0)));
  const sections = [
    ...own,
    ...(others.length === 0 ? [] : ['// Referred to', ...others.toSorted()]),
  ];
  return `${sections.join('\n\n')}\n`;
}

/** Whether a node is a top-level statement in one of our files. */
function isStatementOf(root, { parent }) {
  if (parent === undefined || !ts.isSourceFile(parent)) return false;
  const path = relative(root, parent.fileName);
  return path.startsWith('libs/') && !path.includes('node_modules');
}

/** Calls `found` with the symbol of each identifier in a declaration. Skips constructors, which only Nest calls. */
function forEachReference(node, checker, found) {
  if (isPrivate(node) || ts.isConstructorDeclaration(node)) return;
  if (ts.isIdentifier(node)) {
    const symbol = checker.getSymbolAtLocation(node);
    if (symbol !== undefined) found(symbol);
  }
  ts.forEachChild(node, (child) => forEachReference(child, checker, found));
}

/** The statement that contains a declaration. A variable statement can declare several constants. */
function statementOf(node) {
  return ts.isVariableDeclaration(node) ? node.parent.parent : node;
}

function isPrivate(node) {
  return (
    ts.isClassElement(node) &&
    (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private ||
      (node.name !== undefined && ts.isPrivateIdentifier(node.name)))
  );
}

function text(node) {
  const shown = ts.isClassDeclaration(node)
    ? ts.factory.updateClassDeclaration(
        node,
        node.modifiers,
        node.name,
        node.typeParameters,
        node.heritageClauses,
        node.members.filter((member) => !isPrivate(member)),
      )
    : node;
  return printer.printNode(ts.EmitHint.Unspecified, shown, node.getSourceFile());
}

function byName(a, b) {
  return a.name < b.name ? -1 : 1;
}
