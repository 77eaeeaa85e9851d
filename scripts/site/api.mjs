/** Generates the API reference from the declaration files of the last build. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Application, Converter, TypeScript as ts } from 'typedoc';
import { load, MarkdownPageEvent } from 'typedoc-plugin-markdown';
import { entryPoints } from '../reference/api.mjs';
import { LINK } from './pages.mjs';

/** Nest or a test helper creates these classes, so their constructors are internal. */
const PROVIDED =
  /(?:Module|Guard|Member|Builder|Indicator|Runner)$|^(?:Cluster(?:State|Events)|Health|Metrics|Test)$/;

export async function writeApi(root, out) {
  const app = await Application.bootstrapWithPlugins(
    {
      plugin: [load],
      out,
      name: 'API',
      readme: 'none',
      entryFileName: 'index',
      disableSources: true,
      excludeExternals: true,
      excludeInternal: true,
      excludeProtected: true,
      hidePageHeader: true,
      useCodeBlocks: true,
      blockTagsPreserveOrder: ['@example'],
      indexFormat: 'table',
      sort: ['static-first', 'alphabetical'],
      parametersFormat: 'table',
      pageTitleTemplates: { member: '{name}' },
    },
    [],
  );
  const entries = (await entryPoints(root)).filter((e) => !/-(?:seam|process)$/.test(e.specifier));
  const options = { module: ts.ModuleKind.NodeNext, strict: true, types: ['node'] };
  const program = ts.createProgram(
    entries.map(({ types }) => types),
    options,
  );
  const checker = program.getTypeChecker();
  const modules = entries.map(({ specifier, types }) => {
    const sourceFile = program.getSourceFile(types);
    return { displayName: specifier, program, sourceFile };
  });
  // TypeDoc ignores `@deprecated` on a re-export.
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const { displayName, sourceFile } of modules) {
      for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(sourceFile))) {
        const reflection = project.getChildByName([displayName, symbol.name]);
        const hidden = symbol.declarations.some(ts.getJSDocDeprecatedTag)
          ? reflection
          : PROVIDED.test(symbol.name) && reflection?.getChildByName('constructor');
        if (hidden) project.removeReflection(hidden);
      }
    }
  });
  app.renderer.on(MarkdownPageEvent.END, (page) => {
    page.contents = page.contents
      // Docstrings escape a decorator, which would otherwise start a tag.
      .replaceAll('\\@', '@')
      // Docstrings that `npm run docs` copies into docs/reference link from there.
      .replaceAll(LINK, (link, label, path, anchor = '') => {
        const target = join('/docs/reference', path);
        return existsSync(root + target) ? `[${label}](${target}${anchor})` : link;
      })
      .replaceAll('__namedParameters', 'options')
      .replaceAll(/<a id=".*?"><\/a> ?|^#+ Get Signature$/gm, '');
  });
  await app.generateOutputs(app.converter.convert(modules));
  if (app.logger.hasErrors()) throw new Error('TypeDoc failed');
}
