/** Loads the catalogs of errors and log events, with the doc comments of their entries. */
import ts from 'typescript';
import { constantOf, exportsOf, parse } from './source.mjs';

const FRAMEWORK = 'libs/microcluster/src/errors/catalog.ts';
const REASONS = 'libs/microcluster/src/errors/reasons.ts';
const PROBLEMS = 'libs/microcluster/src/errors/problems.ts';
const EVENTS = 'libs/microcluster/src/errors/log-events.ts';
const DATABASE = 'libs/dqlite/src/errors/catalog.ts';

/** Returns the entries of each catalog in source order. */
export async function loadCatalogs(root) {
  return {
    framework: await entriesOf(root, FRAMEWORK, 'MICROCLUSTER_ERRORS'),
    reasons: await entriesOf(root, REASONS, 'REASONS'),
    problems: await entriesOf(root, PROBLEMS, 'PROBLEMS', await parse(root, REASONS)),
    database: await entriesOf(root, DATABASE, 'DQLITE_ERRORS'),
    events: (await exportsOf(await parse(root, EVENTS))).WARNING_EVENTS,
  };
}

/** Entries that are spread in from another catalog are skipped. */
async function entriesOf(root, path, constant, ...imported) {
  const file = await parse(root, path);
  const values = (await exportsOf(...imported, file))[constant];
  return constantOf(file, constant)
    .properties.filter(ts.isPropertyAssignment)
    .map((property) => {
      const doc = (ts.getLeadingCommentRanges(file.text, property.getFullStart()) ?? [])
        .map(({ pos, end }) => file.text.slice(pos, end))
        .find((text) => text.startsWith('/**'));
      const code = property.name.text;
      return { code, doc: doc && parseDoc(doc), ...values[code] };
    });
}

function parseDoc(comment) {
  const [text, ...messages] = comment
    .slice(3, -2)
    .replaceAll(/\s*\n\s*\*?/g, ' ')
    .split('@message ')
    .map((part) => part.trim());
  return { text, messages };
}
