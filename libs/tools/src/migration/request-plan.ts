/** Asks the built application how its entities differ from its migrations. */
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { Child } from '../dev/child.js';
import { inheritedEnvironment } from '../dev/environment.js';
import { ToolError } from '../tool-error.js';

const TIMEOUT_MS = 120_000;

const kind = z.enum(['expand', 'contract', 'unmarked']);
const texts = z.array(z.string());
/** `MigrationPlan` in `@microcluster/nest` documents the fields. */
const planSchema = z.object({
  existing: z.array(z.object({ name: z.string(), kind })),
  falseClaims: texts,
  differences: texts,
  blockers: texts,
  migrations: z.array(z.object({ kind, statements: texts, changes: texts, reasons: texts })),
  warnings: texts,
  undeclared: texts,
});
const responseSchema = z.union([z.object({ error: z.string() }), planSchema]);

export type MigrationPlan = z.infer<typeof planSchema>;
export type PlannedMigration = MigrationPlan['migrations'][number];

export interface PlanRequest {
  readonly rename?: readonly string[];
  readonly drop?: readonly string[];
}

/**
 * Runs the daemon's main file. `MicroclusterModule` responds and exits before it opens a state directory or a port.
 *
 * @param main relative to `project`
 */
export async function requestPlan(
  project: string,
  main: string,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<MigrationPlan> {
  if (!existsSync(join(project, main))) {
    throw new ToolError(
      `${main} does not exist. Build the project, or set "microcluster": { "main": "..." } in package.json.`,
    );
  }
  const directory = await mkdtemp(join(tmpdir(), 'microcluster-plan-'));
  try {
    await writeFile(join(directory, 'request.json'), JSON.stringify(request));
    const output: string[] = [];
    const child = new Child(process.execPath, ['--enable-source-maps', main], {
      cwd: project,
      env: {
        ...inheritedEnvironment(),
        STATE_DIR: directory,
        MICROCLUSTER_PLAN_DIRECTORY: directory,
      },
      onLine: (line) => output.push(line),
    });
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    const { isSuccess, description } = await child.wait(AbortSignal.any([signal, timeout]));
    signal.throwIfAborted();
    const file = join(directory, 'response.json');
    if (!isSuccess || !existsSync(file)) {
      const outcome = timeout.aborted ? `timed out after ${TIMEOUT_MS / 1_000} s` : description;
      const summary =
        `${main} ${outcome} before it had compared the entities with the migrations. It must create an ` +
        'application that imports MicroclusterModule, so set the environment variables that it needs.';
      throw new ToolError([summary, ...output].join('\n'));
    }
    const response = responseSchema.parse(JSON.parse(await readFile(file, 'utf8')));
    if ('error' in response) throw new ToolError(response.error);
    return response;
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
