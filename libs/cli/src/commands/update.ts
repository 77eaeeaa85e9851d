/** `microctl update`: installs a signed update file, shows the state of updates, and cancels one. */
import { open, stat } from 'node:fs/promises';
import { isClientError } from '@microcluster/nest/client';
import {
  isActive,
  MAX_UPDATE_BYTES,
  UPDATE_CANCEL_PATH,
  UPDATE_FILE_PATH,
  UPDATE_PATH,
  UPDATE_START_PATH,
  updateTooLarge,
  type UpdatePlan,
  type UpdateStatus,
} from '@microcluster/nest/internal/protocol';
import { CommandTimeoutError } from '../command-timeout.js';
import { confirm, requireTerminalOrYes, type YesFlag } from '../confirm.js';
import { describeError, InterruptedError } from '../errors.js';
import { detailLines } from '../output/detail-lines.js';
import { assertFormat, render, type FormatFlag } from '../output/render.js';
import { failureLines, planLines, rolloutLines } from '../output/update-lines.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import { requestUpdate, UpdateWatcher } from './update-watcher.js';

const SEE_STATUS = 'To see its state, run: microctl update status';

export async function install(
  settings: Settings,
  file: string,
  { yes = false, dryRun = false }: YesFlag & { readonly dryRun?: boolean },
): Promise<number> {
  const { terminal, signal } = settings;
  const size = await sizeOf(file);
  requireTerminalOrYes(settings, yes || dryRun, 'install the update');
  // Find out before the upload whether the daemon accepts updates from this caller.
  await requestUpdate(settings, 'GET', UPDATE_PATH);
  const uploaded = await withProgress(settings, 'Uploading the file', () =>
    upload(settings, file, size),
  );
  const watcher = new UpdateWatcher(settings);
  const plan = await watcher.untilChecked(uploaded);
  terminal.out(planLines(plan));
  try {
    if (plan.state === 'blocked')
      throw new Error('The update is blocked, and nothing was installed. Fix the problems first');
    if (!dryRun) await confirm(settings, `Update the cluster to ${plan.version}?`, yes);
  } catch (error) {
    if (!signal.aborted) await discard(settings, plan);
    throw error;
  }
  if (!dryRun) return start(settings, watcher, plan);
  await discard(settings, plan);
  return 0;
}

async function sizeOf(file: string): Promise<number> {
  const stats = await stat(file);
  if (!stats.isFile()) throw new Error(`${file} is not a regular file; pass an update file`);
  if (stats.size > MAX_UPDATE_BYTES) throw updateTooLarge();
  return stats.size;
}

async function upload(settings: Settings, file: string, size: number): Promise<UpdateStatus> {
  await using handle = await open(file);
  const body = handle.createReadStream({ autoClose: false });
  const headers = { 'content-type': 'application/octet-stream', 'content-length': String(size) };
  try {
    return await requestUpdate(settings, 'POST', UPDATE_FILE_PATH, { body, headers });
  } finally {
    body.destroy();
  }
}

/** A plan that remains only occupies disk space, so a failure is a warning. */
async function discard(settings: Settings, { id }: UpdatePlan): Promise<void> {
  await requestUpdate(settings, 'POST', UPDATE_CANCEL_PATH, { body: { id } }).catch(
    (error: unknown) =>
      settings.terminal.err(`Warning: The plan was not discarded: ${describeError(error)}\n`),
  );
}

/**
 * Prints its errors itself and returns the exit code. On a member, the update deletes the files of this program, and
 * the usual error handling imports some of them on demand.
 */
async function start(
  settings: Settings,
  watcher: UpdateWatcher,
  { id, version }: UpdatePlan,
): Promise<number> {
  const { terminal, signal } = settings;
  try {
    const started = await requestUpdate(settings, 'POST', UPDATE_START_PATH, {
      body: { id },
    }).catch(async (error: unknown) => {
      if (isClientError(error) && (error.status < 500 || error.code === 'UNREACHABLE')) throw error;
      // Only the response may have been lost.
      const status = await watcher.next();
      if (status.rollout?.id !== id) throw error;
      return status;
    });
    const { state, failure } = await watcher.untilEnded(id, started);
    if (state === 'completed') {
      terminal.out(`The cluster runs ${version}.\n`);
      return 0;
    }
    if (failure !== null) terminal.err(failureLines('Failure', failure));
    const outcome = state === 'failed' ? 'has failed' : 'was rolled back';
    terminal.err(`Error: The update to ${version} ${outcome}\n`);
  } catch (error) {
    const continues = `a started update continues without this command. ${SEE_STATUS}`;
    if (signal.aborted && !(signal.reason instanceof CommandTimeoutError))
      throw new InterruptedError(error, continues);
    const reason = signal.aborted
      ? `The timeout has expired; ${continues}`
      : `${describeError(error)}. ${SEE_STATUS}`;
    terminal.err(`Error: ${reason}\n`);
  }
  return 1;
}

export async function showStatus(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const { terminal } = settings;
  const status = await requestUpdate(settings, 'GET', UPDATE_PATH);
  const { members, plan, rollout } = status;
  const rows = members.map(({ name, version, progress }) => [name, version ?? '', progress ?? '']);
  const header = ['NAME', 'VERSION', 'PROGRESS'];
  terminal.out(await render(format, { header, rows, objects: status }));
  if (format !== 'table' && format !== 'compact') return;
  if (rollout !== null) {
    const { started_at: time, started_by: actor, failure } = rollout;
    terminal.out(
      rolloutLines(rollout).join('') +
        detailLines([{ label: 'Started', text: `${time} by ${actor}` }]),
    );
    if (failure !== null) terminal.out(failureLines('Failure', failure));
  }
  if (plan !== null) terminal.out(`\n${planLines(plan)}`);
}

export async function cancel(settings: Settings, { yes = false }: YesFlag): Promise<void> {
  const { plan, rollout } = await requestUpdate(settings, 'GET', UPDATE_PATH);
  const running = rollout !== null && isActive(rollout) ? rollout : null;
  const subject = running ?? plan;
  if (subject === null) throw new Error('No update is planned or running');
  const { id, version } = subject;
  // Without `can_cancel`, the request changes nothing, and the daemon gives the reason.
  if (running?.can_cancel === true)
    await confirm(settings, `Roll back the update to ${version}?`, yes, 'roll back the update');
  const status = await requestUpdate(settings, 'POST', UPDATE_CANCEL_PATH, { body: { id } });
  settings.terminal.out(
    status.rollout?.id === id
      ? `The update to ${version} is being rolled back.\n`
      : `The plan for ${version} was discarded.\n`,
  );
}
