/** `docs/reference/hooks.md`: the points of cluster life at which an application may act. */
import ts from 'typescript';
import { cell, codeCell, docOf, interfacesOf, parse, table } from './source.mjs';

const HOOKS = 'libs/microcluster/src/cluster/hooks/lifecycle-hooks.ts';
const DECORATORS = 'libs/microcluster/src/cluster/hooks/hook-decorators.ts';

/** The decorator of each hook: constants that are made by `hookDecorator('name')`. */
async function decorators(root) {
  const file = await parse(root, DECORATORS);
  const found = new Map();
  for (const statement of file.statements.filter(ts.isVariableStatement)) {
    for (const { name, initializer } of statement.declarationList.declarations) {
      if (initializer === undefined || !ts.isCallExpression(initializer)) continue;
      if (initializer.expression.getText(file) !== 'hookDecorator') continue;
      found.set(initializer.arguments[0].text, { name: name.getText(file), doc: docOf(statement) });
    }
  }
  return found;
}

export async function hooksPage(root) {
  const interfaces = interfacesOf(await parse(root, HOOKS));
  const byHook = await decorators(root);
  const rows = interfaces.get('HookArguments').members.map(({ name, type, doc }) => {
    const decorator = byHook.get(name);
    if (decorator === undefined) throw new Error(`The hook ${name} has no decorator`);
    const details = type.replace(/^\[\s*context: HookContext,?\s*/, '').replace(/,?\s*\]$/, '');
    return [
      `\`@${decorator.name}()\``,
      codeCell(name),
      cell(doc),
      details === '' ? '' : codeCell(details),
    ];
  });
  const context = interfaces
    .get('HookContext')
    .members.map(({ name, type, doc }) => [codeCell(name), codeCell(type), cell(doc)]);
  return `# Hooks

<!-- Made by npm run docs from ${HOOKS} and ${DECORATORS}. -->

Cluster hooks run your code at points in a member's lifecycle. To register one, put its decorator on a method of any provider, or pass a function under its name in the \`hooks\` option of \`MicroclusterModule\`. For examples, see the [guide to hooks and events](../how-to/hooks-and-events.md).

Every hook receives [the context](#the-context) as its first argument, and may be asynchronous. Hooks of the same name run one at a time: first the function, then the decorated methods in module order. The first failure skips the remaining hooks.

${table(['Decorator', 'Name', 'When it runs', 'Further arguments'], rows)}

## The context

${table(['Property', 'Type', 'Description'], context)}
`;
}
