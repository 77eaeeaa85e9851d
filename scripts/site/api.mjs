/** Generates the API reference from the declaration files of the last build. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { slug } from 'github-slugger';
import {
  Application,
  Converter,
  ReflectionCategory,
  ReflectionKind,
  TypeScript as ts,
} from 'typedoc';
import { load, MarkdownPageEvent } from 'typedoc-plugin-markdown';
import { entryPoints } from '../reference/api.mjs';
import { LINK } from './pages.mjs';
import { topicOf, TOPICS } from './topics.mjs';

/** Nest or a test helper creates these classes, so their constructors are internal. */
const PROVIDED =
  /(?:Module|Guard|Member|Builder|Indicator|Runner)$|^(?:Cluster(?:State|Events)|Health|Metrics|Test)$/;
/** Code blocks and links, which stay as they are, or a citation such as `protocol.md, "Shutdown"`. */
const CITATION =
  /```[^]*?```|\[[^\]]*\]\([^)]*\)|`?([\w/-]+\.md)(?:#([\w-]+))?`?(?:,\s+"([^"]+)")?/g;
const RE_EXPORTS = 'Re-exports';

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
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const { displayName, sourceFile } of modules) {
      for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(sourceFile))) {
        const reflection = project.getChildByName([displayName, symbol.name]);
        const hidden = PROVIDED.test(symbol.name) && reflection?.getChildByName('constructor');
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
      .replaceAll(
        CITATION,
        (text, file, anchor, heading) => (file && linkTo(root, file, anchor ?? heading)) ?? text,
      )
      .replaceAll('__namedParameters', 'options')
      .replaceAll(/<a id=".*?"><\/a> ?|^#+ Get Signature$/gm, '');
  });
  const project = app.converter.convert(modules);
  for (const name of Object.keys(TOPICS)) groupByTopic(project.getChildByName([name]));
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error('TypeDoc failed');
}

/** Within a topic, the classes and functions precede the types. */
function groupByTopic(module) {
  const isType = (child) =>
    Number(child.kindOf([ReflectionKind.Interface, ReflectionKind.TypeAlias]));
  const children = module.children.toSorted((a, b) => isType(a) - isType(b));
  // The Markdown plugin omits the table of a category that contains a re-export.
  const categoryOf = (child) =>
    child.isReference()
      ? RE_EXPORTS
      : topicOf(module.name, module.project.getSymbolIdFromReflection(child).fileName);
  module.categories = [...Object.keys(TOPICS[module.name]), RE_EXPORTS]
    .map((title) =>
      Object.assign(new ReflectionCategory(title), {
        children: children.filter((child) => categoryOf(child) === title),
      }),
    )
    .filter((category) => category.children.length > 0);
}

/** @returns {string | undefined} a link with the title of the section or the page, if the manual has that file */
function linkTo(root, file, section = '') {
  const path = ['/', '/docs/internals', '/docs/reference']
    .map((folder) => join(folder, file))
    .find((it) => existsSync(root + it));
  if (path === undefined) return undefined;
  const [title, ...headings] = readFileSync(root + path, 'utf8').match(/(?<=^#+ ).+/gm);
  const heading = headings.find((it) => slug(it) === slug(section.replaceAll(/\s+/g, ' ')));
  return heading ? `[${heading}](${path}#${slug(heading)})` : `[${title}](${path})`;
}
