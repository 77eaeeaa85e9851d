/**
 * Keeps several named sets of development data, for example one for each branch.
 *
 * The current set is directly in the state folder, and each other set is in `saved/NAME`. A switch moves the files one
 * by one, and changes the current name between the two sets. Every file of the current set is therefore either in place
 * or in its own `saved` folder, from which the next run restores it after an interruption.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { ToolError } from '../tool-error.js';

const SAVED = 'saved';
const NAME_FILE = 'saved/.current';

export function currentDataSet(folder: string): string {
  const file = join(folder, NAME_FILE);
  return (fs.existsSync(file) && fs.readFileSync(file, 'utf8').trim()) || 'default';
}

/** Makes `name` the current set. An unknown name is an empty set. */
export function useDataSet(folder: string, name: string): void {
  const savedAs = (set: string): string => join(folder, SAVED, encodeURIComponent(set));
  const current = currentDataSet(folder);
  if (name !== current) {
    useDataSet(folder, current);
    fs.mkdirSync(savedAs(current), { recursive: true });
    move(folder, savedAs(current));
    fs.writeFileSync(join(folder, `${NAME_FILE}.new`), `${name}\n`, { flush: true });
    fs.renameSync(join(folder, `${NAME_FILE}.new`), join(folder, NAME_FILE));
  }
  if (!fs.existsSync(savedAs(name))) return;
  move(savedAs(name), folder);
  fs.rmSync(savedAs(name), { recursive: true });
}

/** The names of the files and folders that belong to the set in `folder`. */
export function dataFiles(folder: string): string[] {
  // macOS writes `.DS_Store` into any folder.
  return fs.readdirSync(folder).filter((it) => ![SAVED, '.gitignore', '.DS_Store'].includes(it));
}

function move(from: string, to: string): void {
  const names = dataFiles(from);
  const conflict = names.find((name) => fs.existsSync(join(to, name)));
  if (conflict !== undefined) {
    throw new ToolError(
      `Both ${from} and ${to} contain ${conflict}. Rename the folder in "saved".`,
    );
  }
  for (const name of names) fs.renameSync(join(from, name), join(to, name));
}
