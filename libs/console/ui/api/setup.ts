/** The setup of a machine that is not in a cluster yet. */
import type { SetupState, SetupStatus } from '@microcluster/nest/client';
import { signal } from '@preact/signals';
import { ApiError, APPLICATION_TIMEOUT_MS, request, token } from './client.js';
import { Resource } from './resource.js';
import { logIn, logoutNotice, sessionCheck } from './session.js';
import { stored } from './storage.js';
import { upload, type UploadOptions } from './upload.js';

const PATH = 'core/1.0/setup';
const POLL_MS = 1_000;
const STATUS_TIMEOUT_MS = 10_000;
/** How long a daemon may take to start during an update. After that, a closed setup means that the machine is a member. */
const RESTART_MS = 5 * 60_000;

export const setupCode = stored('setup-code', 'sessionStorage');

/** The setup link that a reset or a removal in this tab has returned. */
export const resetLink = stored('reset-link', 'sessionStorage');

/** Why the machine has rejected the last code. */
export const codeError = signal<ApiError | undefined>(undefined);

/** Whether this tab has started an operation that has not ended. A bootstrap includes the login. */
export const isSubmitting = signal(false);

/** Its data is `closed` on a member, and `needs-code` until the machine has accepted the code. */
export const setup: Resource<SetupStatus | 'closed' | 'needs-code'> = new Resource(loadSetup, {
  everyMs: POLL_MS,
});

export function enterCode(code: string): void {
  codeError.value = undefined;
  setupCode.set(code);
  setup.refresh();
}

/** Discards the session, which has ended with its cluster. @param link `undefined` without a setup page */
export function continueAfterReset(name: string, link: string | undefined): void {
  logoutNotice.value =
    link === undefined
      ? `${name} was reset. To create or join a cluster, use a shell on that machine.`
      : `${name} is being reset. Its setup page appears in a moment.`;
  resetLink.set(link);
  if (link !== undefined) enterCode(link);
  token.set(undefined);
  sessionCheck.set(null);
}

/**
 * Runs an operation. If it adds the administrator, that user is logged in.
 *
 * @throws ApiError
 */
export async function runSetup(
  operation: 'bootstrap' | 'administrator' | 'join',
  fields: Readonly<Record<string, unknown>> & {
    readonly user?: string;
    readonly password?: string;
  },
): Promise<void> {
  const { user: name, password = '' } = fields;
  isSubmitting.value = true;
  try {
    await post(operation, fields, { timeoutMs: APPLICATION_TIMEOUT_MS });
    setupCode.set(undefined);
    logoutNotice.value =
      name === undefined
        ? "This machine has joined the cluster. Log in with one of the cluster's users."
        : 'The cluster is ready. Log in as its administrator.';
    // If the login fails, the login form follows.
    if (name !== undefined) await logIn({ name, password }).catch(() => undefined);
    setup.set('closed');
  } finally {
    isSubmitting.value = false;
    setup.refresh();
  }
}

export function cancelSetup(): Promise<void> {
  return post('cancel', {});
}

/** Has the machine install an update file. @throws ApiError */
export async function installUpdate(options: UploadOptions): Promise<void> {
  const code = encodeURIComponent(setupCode.current.peek() ?? '');
  await upload(`${PATH}/update`, {
    ...options,
    headers: { ...options.headers, 'X-Setup-Code': code },
  });
  const { data } = setup;
  // Do not wait for the next poll, because the daemon may stop first.
  if (typeof data === 'object' && data.update !== undefined)
    setup.set({
      ...data,
      update: { ...data.update, progress: 'Checking the file', failure: null },
    });
}

/** The step of the installation that the machine has last reported. */
export function updateProgress(): string | undefined {
  return (typeof setup.data === 'object' && setup.data.update?.progress) || undefined;
}

async function loadSetup(signal: AbortSignal): Promise<SetupStatus | 'closed' | 'needs-code'> {
  const { open } = await request<SetupState>('GET', PATH, { signal });
  const code = setupCode.current.peek();
  const wasUpdating = updateProgress() !== undefined;
  const isRestarting = wasUpdating && Date.now() - setup.loadedAt < RESTART_MS;
  if (!open) {
    if (isRestarting) throw new ApiError('The daemon is restarting', 503);
    // Keep the code, because the machine also closes the setup while its daemon restarts.
    if (code !== undefined) logoutNotice.value ??= 'This machine is in a cluster, or is starting.';
    return 'closed';
  }
  if (code === undefined) return 'needs-code';
  try {
    const status = await post<SetupStatus>('status', {}, { signal, timeoutMs: STATUS_TIMEOUT_MS });
    // Load the console of the new release.
    if (wasUpdating && status.update?.progress === null && status.update.failure === null)
      location.reload();
    return status;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status === 409 && !isRestarting) return 'closed';
    if (error.status !== 401 && error.status !== 429) throw error;
    // Drop the code, because each further poll would count as a guess.
    if (code === setupCode.current.peek()) setupCode.set(undefined);
    codeError.value = new ApiError(error.message, error.status, undefined, 'code');
    return 'needs-code';
  }
}

function post<T>(
  operation: string,
  fields: object,
  options: { readonly signal?: AbortSignal; readonly timeoutMs?: number } = {},
): Promise<T> {
  const body = { code: setupCode.current.peek(), ...fields };
  return request<T>('POST', `${PATH}/${operation}`, { ...options, body });
}
