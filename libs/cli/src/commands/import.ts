/** `microctl import`, and the import of a large script by `microctl sql -`. */
import {
  isClientError,
  type ImportOptions,
  type MicroclusterControl,
} from '@microcluster/nest/client';
import { visible } from '@microcluster/nest/operator-input';
import { appOf } from '../connection.js';
import { InterruptedError } from '../errors.js';
import { pluralize } from '../output/pluralize.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

const MIB = 1024 * 1024;

/** The daemon is a Go member. None of the input has been consumed. */
export class ImportUnsupportedError extends Error {
  override readonly name = 'ImportUnsupportedError';

  constructor(cause: unknown) {
    super('This daemon does not support imports. Upgrade it first.', { cause });
  }
}

/** Imports a SQLite database. Prints a summary, and on standard error what was created, skipped or replaced. */
export async function importDatabase(
  settings: Settings,
  file: string,
  { replace = false, exclude = [] }: { readonly replace?: boolean; readonly exclude?: string[] },
): Promise<void> {
  const { tables, rows, notes } = await runImport(settings, 'rows', (app, options) =>
    app.importDatabase(file, { ...options, replace, exclude }),
  );
  for (const note of notes) settings.terminal.err(`${visible(note)}\n`);
  settings.terminal.out(`Imported ${pluralize(rows, 'row')} into ${pluralize(tables, 'table')}\n`);
}

/** Streams a script to the daemon, and prints a summary instead of each result. */
export async function importScript(
  settings: Settings,
  script: AsyncIterable<Uint8Array>,
  transaction: boolean,
): Promise<void> {
  const { statements, rows, discarded } = await runImport(settings, 'statements', (app, options) =>
    app.importSql(script, { ...options, transaction }),
  );
  const { out, err } = settings.terminal;
  if (discarded > 0) {
    err(
      `Warning: the rows returned by ${pluralize(discarded, 'statement')} are not shown for a script of this size\n`,
    );
  }
  out(`Ran ${pluralize(statements, 'statement')}, ${pluralize(rows, 'row')} affected\n`);
}

/** An import has no default timeout. An explicit `--timeout` aborts the signal. */
async function runImport<T>(
  settings: Settings,
  unit: string,
  start: (app: MicroclusterControl, options: ImportOptions) => Promise<T>,
): Promise<T> {
  const { signal } = settings;
  const app = await appOf(settings);
  try {
    return await withProgress(settings, 'Importing', ({ detail }) => {
      const onProgress: ImportOptions['onProgress'] = (progress) =>
        detail(
          progress.phase === 'upload'
            ? `${Math.floor(progress.bytes / MIB)} MiB sent`
            : `${progress.done} of ${progress.total} ${unit}`,
        );
      return start(app, { signal, onProgress });
    });
  } catch (error) {
    if (signal.aborted) throw new InterruptedError(error);
    throw isClientError(error) && error.peerKind === 'go'
      ? new ImportUnsupportedError(error)
      : error;
  }
}
