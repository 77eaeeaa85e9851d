/** `microcluster migration generate` and `microcluster migration check`. */
import { withBuild } from '../application.js';
import { stopSignal } from '../dev/stop-signal.js';
import {
  describeFile,
  describeProblems,
  describeUndeclared,
  describeWarnings,
} from '../migration/describe-plan.js';
import { appendToList, describeAdditions } from '../migration/edit-list.js';
import { findList, migrationFolder } from '../migration/find-list.js';
import { migrationFiles, parseName } from '../migration/migration-file.js';
import { requestPlan, type MigrationPlan, type PlanRequest } from '../migration/request-plan.js';
import { writeSources } from '../migration/write-sources.js';
import { readProject, type Project } from '../project.js';
import { sourceFolders } from '../source-folders.js';
import { ToolError } from '../tool-error.js';

export async function generate(name: string, request: PlanRequest): Promise<void> {
  const words = parseName(name);
  const project = await readProject();
  await withPlan(project, { ...request, build: true }, (plan) => {
    if (plan.blockers.length > 0) {
      throw new ToolError(['No migration was written.', ...plan.blockers].join('\n'));
    }
    for (const warning of describeWarnings(plan)) console.warn(warning);
    const report =
      plan.migrations.length === 0
        ? ['The entities and the migrations match. No migration was written.']
        : write(project, plan, words);
    console.log([...report, ...describeUndeclared(plan)].join('\n'));
  });
}

export async function check(flags: { readonly build: boolean }): Promise<void> {
  const project = await readProject();
  await withPlan(project, flags, (plan) => {
    const problems = describeProblems(plan, project);
    if (problems.length > 0) throw new ToolError(problems.join('\n'));
    for (const warning of describeWarnings(plan)) console.warn(warning);
    console.log('The entities and the migrations match.');
  });
}

/** @returns the lines to print */
function write(
  { directory, programs }: Project,
  plan: MigrationPlan,
  words: readonly string[],
): string[] {
  const names = plan.existing.map(({ name }) => name);
  const { application, libraries } = sourceFolders(directory, programs.main);
  const list = findList(directory, [application, ...libraries], names);
  const files = migrationFiles(plan, words, migrationFolder(list, application), Date.now());
  const source = list && appendToList(list, files);
  const edited = list && source !== undefined ? { path: list.path, source } : undefined;
  // The list comes last, so that it never names a missing file.
  writeSources(directory, edited ? [...files, edited] : files);
  return [
    ...files.flatMap(describeFile),
    ...(edited ? [`Updated the list in ${edited.path}`] : describeAdditions(files)),
  ];
}

async function withPlan(
  project: Project,
  { build, ...request }: PlanRequest & { readonly build: boolean },
  use: (plan: MigrationPlan) => void,
): Promise<void> {
  const signal = stopSignal();
  try {
    await withBuild(project, build, signal, async () =>
      use(await requestPlan(project, request, signal)),
    );
  } catch (cause) {
    throw signal.aborted ? new ToolError('Interrupted. Nothing was written.', { cause }) : cause;
  }
}
