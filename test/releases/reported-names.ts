/** Reads the API reports, `libs/NAME/api/ENTRY.txt`. */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import ts from 'typescript';
import { REPOSITORY } from '../support/programs.js';

/** docs/compatibility.md excludes this entry point from the promise. */
const UNSTABLE = '**/testing-seam.txt';
const OPTIONS = { module: ts.ModuleKind.NodeNext, lib: ['lib.esnext.d.ts'], types: [] };

export interface Reports {
  readonly checker: ts.TypeChecker;
  /** By path, such as `libs/cli/api/index.txt`. */
  readonly files: ReadonlyMap<string, ts.SourceFile>;
}

/** @param root a folder with `libs` */
export function readReports(root: string): Reports {
  const reports = ts.sys.readDirectory(root, ['.txt'], [UNSTABLE], ['libs/*/api/*']);
  // The declaration files exist only in memory. Their folder lets them import zod.
  const files = new Map(
    reports.map((report, at) => [
      join(REPOSITORY, `report-${at}.d.ts`),
      { report: relative(root, report), text: readFileSync(report, 'utf8') },
    ]),
  );
  const host = ts.createCompilerHost(OPTIONS);
  host.readFile = (name) => {
    const file = files.get(name);
    return file === undefined ? ts.sys.readFile(name) : asDeclarations(file.text);
  };
  const program = ts.createProgram([...files.keys()], OPTIONS, host);
  return {
    checker: program.getTypeChecker(),
    files: new Map([...files].map(([name, { report }]) => [report, program.getSourceFile(name)])),
  };
}

/**
 * The exports of each report, the properties that the report declares for them, and the strings of their unions, such as error codes.
 *
 * @returns lines such as `libs/cli/api/index.txt: CommandLine.version`
 */
export function reportedNames({ checker, files }: Reports): Set<string> {
  return new Set(
    [...files].flatMap(([report, file]) =>
      namesIn(checker, file).map((found) => `${report}: ${found}`),
    ),
  );
}

/** Turns a report into a module that exports what its entry point exports. */
function asDeclarations(report: string): string {
  const [exported = '', referred = ''] = report
    .replaceAll(/import\("\.[^"]*"\)\./g, '')
    .split('// Referred to');
  const entries = exported.split('\n\n').map((entry) => {
    const [, alias, name] = /^\/\/ as (\w+)\n.*?(\w+)[ (<:]*[(<:={]/.exec(entry) ?? [];
    return alias === undefined ? entry : `${unexported(entry)}\nexport { ${name} as ${alias} };`;
  });
  return ["import { z } from 'zod';", ...entries, unexported(referred), 'export {};'].join('\n');
}

function unexported(declarations: string): string {
  return declarations.replaceAll(/^export /gm, '');
}

function namesIn(checker: ts.TypeChecker, file: ts.SourceFile): string[] {
  const module = checker.getSymbolAtLocation(file);
  if (module === undefined) throw new Error(`${file.fileName} is not a module`);
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol =
      exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const declared = checker.getDeclaredTypeOfSymbol(symbol);
    const variants = declared.isUnion() ? declared.types : [declared];
    const members = [
      ...variants.filter((type) => type.isStringLiteral()).map(({ value }) => `'${value}'`),
      ...[...variants, checker.getTypeOfSymbol(symbol)]
        .flatMap((type) => type.getProperties())
        .filter(({ declarations = [] }) => declarations.every((it) => it.getSourceFile() === file))
        // The name of a property whose key is a symbol ends with an arbitrary number.
        .map(({ name }) => name.replace(/@\d+$/, '')),
    ];
    return [exported.name, ...members.map((member) => `${exported.name}.${member}`)];
  });
}
