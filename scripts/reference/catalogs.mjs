/** Loads the error catalogs, with the group titles and doc comments of their entries. */
import ts from 'typescript';
import { constantOf, exportsOf, parse } from './source.mjs';

export const FRAMEWORK = 'libs/microcluster/src/errors/catalog.ts';
export const PROBLEMS = 'libs/microcluster/src/errors/problems.ts';
export const DATABASE = 'libs/dqlite/src/errors/catalog.ts';

/** Returns the entries of each catalog in source order. */
export async function loadCatalogs(root) {
  return {
    framework: await entriesOf(root, FRAMEWORK, 'MICROCLUSTER_ERRORS'),
    reasons: await entriesOf(root, PROBLEMS, 'REASONS'),
    problems: await entriesOf(root, PROBLEMS, 'PROBLEMS'),
    database: await entriesOf(root, DATABASE, 'DQLITE_ERRORS'),
  };
}

/** A `//` comment starts a group. Entries that are spread in from another catalog are skipped. */
async function entriesOf(root, path, constant) {
  const file = await parse(root, path);
  const values = (await exportsOf(file))[constant];
  let group = '';
  return constantOf(file, constant)
    .properties.filter(ts.isPropertyAssignment)
    .map((property) => {
      const comments = (ts.getLeadingCommentRanges(file.text, property.getFullStart()) ?? []).map(
        ({ pos, end }) => file.text.slice(pos, end),
      );
      group = comments.find((text) => text.startsWith('//'))?.replace(/^\/\/\s*/, '') ?? group;
      const doc = comments.find((text) => text.startsWith('/**'));
      const code = property.name.text;
      return { code, group, doc: doc && parseDoc(doc), ...values[code] };
    });
}

function parseDoc(comment) {
  const text = comment.slice(3, -2).replaceAll(/\s*\n\s*\*?/g, ' ');
  const [summary, ...tags] = text.split(/@(?=message |remedy )/).map((part) => part.trim());
  const tagged = (name) =>
    tags.filter((tag) => tag.startsWith(name)).map((tag) => tag.slice(name.length).trim());
  return { summary, messages: tagged('message'), remedy: tagged('remedy')[0] };
}
