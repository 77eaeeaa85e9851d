/** Reads and writes our changes to libdqlite and SQLite: the patch files in patches/, and the files in c/ that they name. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @typedef {object} Patch
 * @property {string} name its file name, without `.patch`
 * @property {string} author
 * @property {string} title
 * @property {string} body the reason, and all fields except `File:`
 * @property {Record<string, string>} files the text of each file of c/ that it adds to the folder microcluster/
 * @property {Record<string, string>} diffs the unified diff of each of upstream's files, by its path
 */

const HEADER = /^From: (.+)\nSubject: (.+)\n\n([^]*?)^---\n/m;
const START_OF_DIFF = /^(?=--- .+\n\+\+\+ .+\n@@ )/m;

/**
 * Returns the patches in the order in which they are applied.
 *
 * @param {'libdqlite' | 'sqlite'} project
 * @param {string} [engine] the folder that contains patches/ and c/
 * @returns {(Patch & {tests: string[]})[]}
 */
export function readSeries(project, engine = import.meta.dirname) {
  const read = (...path) => readFileSync(join(engine, ...path), 'utf8');
  const entries = read('patches', project, 'series').match(/^[^#\s]+/gm) ?? [];
  return entries.map((entry) => {
    const text = read('patches', project, entry);
    const [header, author, title, body] = HEADER.exec(text) ?? [];
    if (header === undefined || !text.startsWith(header)) {
      throw new Error(
        `${entry} must begin with From:, Subject:, a description and "---", and have LF line endings.`,
      );
    }
    const diffs = text.slice(header.length).split(START_OF_DIFF);
    return {
      name: entry.replace(/\.patch$/, ''),
      author,
      title,
      body: body.replaceAll(/^File: .+\n/gm, ''),
      tests: fieldsOf(body, 'Test'),
      files: Object.fromEntries(fieldsOf(body, 'File').map((file) => [file, read('c', file)])),
      diffs: Object.fromEntries(
        diffs.filter((diff) => diff.startsWith('--- ')).map((diff) => [pathOf(diff), diff]),
      ),
    };
  });
}

/** @type {(patch: Patch) => string} */
export function formatPatch({ author, title, body, files, diffs }) {
  const fields = Object.keys(files).map((file) => `File: ${file}\n`);
  // quilt and git am reject a patch without a diff, so one that only adds files of c/ creates them empty.
  const placeholders = Object.keys(files).map(
    (file) =>
      `diff --git a/microcluster/${file} b/microcluster/${file}\nnew file mode 100644\nindex 0000000..e69de29\n`,
  );
  const changes = Object.values(diffs).join('') || placeholders.join('');
  return `From: ${author}\nSubject: ${title}\n\n${body}${fields.join('')}---\n${changes}`;
}

/** @type {(text: string, field: string) => string[]} */
export function fieldsOf(text, field) {
  return Array.from(text.matchAll(new RegExp(`^${field}: (.+)`, 'gm')), ([, value]) => value);
}

/** @type {(diff: string) => string} */
function pathOf(diff) {
  return /^(?:--- a|\+\+\+ b)\/([^\t\n]+)/m.exec(diff)[1];
}

export const SERIES = readSeries('libdqlite');

/** Applied to SQLite's amalgamation. */
export const SQLITE_SERIES = readSeries('sqlite');
