/** `microcluster data import` and `microcluster data export`. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Microcluster } from '@microcluster/nest/client';
import { z } from 'zod';
import { askApplication, withBuild } from '../application.js';
import { parseServerUrl, type ServerUrl } from '../data/server-url.js';
import { printable, TransferOutput } from '../data/transfer-output.js';
import { STATE_FOLDER } from '../dev/dev-state.js';
import { stopSignal } from '../dev/stop-signal.js';
import { readProject } from '../project.js';
import { ToolError } from '../tool-error.js';

interface Flags {
  readonly stateDir?: string;
  readonly exclude?: readonly string[];
  readonly replace?: boolean;
  readonly build: boolean;
}

const responseSchema = z.array(z.object({ name: z.string(), rows: z.number() }));

export function importData(flags: Flags & { readonly from: string }): Promise<void> {
  return transfer('import', parseServerUrl('--from', flags.from, ['postgres', 'mysql']), flags);
}

export function exportData(flags: Flags & { readonly to: string }): Promise<void> {
  return transfer('export', parseServerUrl('--to', flags.to, ['postgres']), flags);
}

async function transfer(
  direction: 'import' | 'export',
  server: ServerUrl,
  { stateDir, exclude, replace, build }: Flags,
): Promise<void> {
  // Removes the password from the process list.
  process.title = `microcluster data ${direction}`;
  const project = await readProject();
  const socketPath = findSocket(stateDir);
  const output = new TransferOutput();
  const signal = stopSignal();
  const request = {
    body: { transfer: { direction, ...server, socketPath, exclude, replace } },
    goal: 'copied the data',
    onMessage: (message: unknown) => output.handle(message),
  };
  try {
    await withBuild(project, build, signal, async () => {
      const tables = responseSchema.parse(await askApplication(project, request, signal));
      const total = tables.reduce((sum, { rows }) => sum + rows, 0);
      const verb = direction === 'import' ? 'Imported' : 'Exported';
      output.list(
        `${verb} ${total} ${total === 1 ? 'row' : 'rows'}, and verified these row counts`,
        tables.map(({ name, rows }) => `${name}: ${rows}`),
      );
    });
  } catch (cause) {
    output.clearProgress();
    if (cause instanceof ToolError) cause.message = printable(cause.message);
    if (!signal.aborted) throw cause;
    const exception = output.mayCommit ? ', unless the commit had already begun' : '';
    throw new ToolError(`Interrupted. Nothing was ${direction}ed${exception}.`, { cause });
  }
}

function findSocket(stateDir: string | undefined): string {
  const development = join(STATE_FOLDER, 'n1');
  const directory = stateDir ?? (existsSync(development) ? development : '');
  if (directory === '') {
    throw new ToolError(
      'Pass the state directory of a running member with --state-dir or STATE_DIR, or start "microcluster dev".',
    );
  }
  if (stateDir === undefined) console.warn(`Using the development cluster in ${STATE_FOLDER}`);
  const { socketPath } = new Microcluster(directory);
  // Prefer a relative path, because the kernel limits the length of a socket's path.
  const inProject = relative('.', socketPath);
  return inProject.startsWith('..') ? socketPath : `./${inProject}`;
}
