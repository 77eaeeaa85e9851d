/** Writes the new migrations and their list. */
import {
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';

export interface SourceFile {
  /** Relative to the project. */
  readonly path: string;
  readonly source: string;
}

/**
 * Writes every file under a hidden name, and then renames them in order. A full disk therefore changes nothing, and
 * SIGKILL leaves only complete files. It is synchronous, so that no other signal interrupts it.
 */
export function writeSources(project: string, files: readonly SourceFile[]): void {
  const renames = new Map<string, string>();
  try {
    for (const { path, source } of files) {
      const given = join(project, path);
      const file = existsSync(given) ? realpathSync(given) : given;
      const temporary = join(dirname(file), `.${basename(file)}.new`);
      const mode = statSync(file, { throwIfNoEntry: false })?.mode ?? 0o666;
      mkdirSync(dirname(file), { recursive: true });
      renames.set(temporary, file);
      writeFileSync(temporary, source, { mode, flush: true });
    }
    for (const [temporary, file] of renames) renameSync(temporary, file);
  } finally {
    for (const temporary of renames.keys()) rmSync(temporary, { force: true });
  }
}
