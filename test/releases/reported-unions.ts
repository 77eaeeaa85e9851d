/** Lists the unions in the API reports, and finds those that have gained a member. */
import ts from 'typescript';
import type { Reports } from './reported-names.js';

/** Generic types can expand without end. */
const MAX_DEPTH = 6;
const DECLARED_TYPE = ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias;

/** The members of each union, by a path such as `libs/cli/api/index.txt: Options.format`. */
export type Unions = Map<string, Set<string>>;

/**
 * Includes the unions in properties, elements, type arguments, parameters and results. The variants of a union of
 * objects share their paths, so `Event.type` has the discriminants of all variants.
 */
export function reportedUnions({ checker, files }: Reports): Unions {
  const unions: Unions = new Map();
  for (const [report, file] of files) {
    const isOwn = (symbol?: ts.Symbol) =>
      symbol?.declarations?.some((node) => node.getSourceFile() === file) === true;

    const visit = (type: ts.Type, path: string, parents: readonly ts.Type[]): void => {
      for (const variant of type.isUnion() ? type.types : [type]) {
        // An optional property is not a union that a program can switch over.
        if (variant.flags & ts.TypeFlags.Undefined || parents.includes(variant)) continue;
        const isObject = variant.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection);
        const member = isObject ? 'object' : checker.typeToString(variant);
        unions.set(path, (unions.get(path) ?? new Set<string>()).add(member));
        // A declaration of the report has a path of its own, but a union of several needs their common properties.
        const symbol = variant.aliasSymbol ?? variant.symbol;
        const isNamed = isOwn(symbol) && symbol.flags & DECLARED_TYPE;
        if (!isObject || (isNamed && parents.length > 0 && !type.isUnion())) continue;
        if (parents.length >= MAX_DEPTH) continue;
        for (const [step, part] of partsOf(variant))
          visit(part, path + step, [...parents, variant]);
      }
    };

    const partsOf = (type: ts.Type): (readonly [string, ts.Type])[] => [
      ...type
        .getProperties()
        .filter((property) => property.declarations === undefined || isOwn(property))
        .map((property) => [`.${property.name}`, checker.getTypeOfSymbol(property)] as const),
      ...checker.getIndexInfosOfType(type).map((index) => ['[]', index.type] as const),
      ...((type as ts.TypeReference).target === undefined || checker.isArrayType(type)
        ? []
        : checker
            .getTypeArguments(type as ts.TypeReference)
            .map((it, at) => [`<${at}>`, it] as const)),
      ...type
        .getCallSignatures()
        .flatMap((signature) => [
          ['()', signature.getReturnType()] as const,
          ...signature.parameters.map(
            (it, at) => [`(${at})`, checker.getTypeOfSymbol(it)] as const,
          ),
        ]),
    ];

    const kinds = ts.SymbolFlags.Type | ts.SymbolFlags.Value;
    for (const symbol of checker.getSymbolsInScope(file, kinds).filter(isOwn)) {
      const declared = checker.getExportSymbolOfSymbol(symbol);
      const type =
        declared.flags & ts.SymbolFlags.Type
          ? checker.getDeclaredTypeOfSymbol(declared)
          : checker.getTypeOfSymbol(declared);
      visit(type, `${report}: ${declared.name}`, []);
    }
  }
  return unions;
}

/**
 * @param openSets the names of the unions that may grow. So may every union that contains all members of one.
 * @returns lines such as `libs/cli/api/index.txt: Options.format gains "xml"`
 */
export function widenedUnions(
  released: Unions,
  today: Unions,
  openSets: readonly string[],
): string[] {
  const open = [...released].filter(([path]) => openSets.includes(path.replace(/^.*: /, '')));
  return [...released]
    .filter(([, members]) => members.size > 1)
    .flatMap(([path, members]) => {
      const allowed = open
        .filter(([, set]) => [...set].every((member) => members.has(member)))
        .flatMap(([name]) => [...(today.get(name) ?? [])]);
      return [...(today.get(path) ?? [])]
        .filter((member) => !members.has(member) && !allowed.includes(member))
        .map((member) => `${path} gains ${member}`);
    });
}
