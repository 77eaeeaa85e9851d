/** The current session. Polling it detects both its end and the loss of the serving member. */
import type { ChangedPassword, Login, Session, SessionRevocation } from '@microcluster/nest/client';
import { batch, computed, effect, signal } from '@preact/signals';
import { ApiError, messageOf, request, token } from './client.js';
import { refreshResources, Resource } from './resource.js';
import { stored } from './storage.js';

const CURRENT = 'core/1.0/sessions/current';
const CHECK_INTERVAL_MS = 3_000;
const CHECK_TIMEOUT_MS = 6_000;
/** The statuses for an invalid credential. The member sends 429 after many of them from one address. */
const REJECTED = [401, 429];

/** It outlasts a logout, and lets this browser log in while an attacker is guessing the user's password. */
const deviceToken = stored('device-token');

/** Why the last session ended, for the login page. */
export const logoutNotice = signal<string | undefined>(undefined);

/** Its data is `null` if the user is not logged in. */
export const sessionCheck: Resource<Session | null> = new Resource(checkSession, {
  everyMs: CHECK_INTERVAL_MS,
});

export const session = computed(() => sessionCheck.data ?? undefined);

/** Whether the serving member has stopped responding. */
export const isDisconnected = computed(() => sessionCheck.error !== undefined);

export function can(scope: string): boolean {
  return session.value?.scopes.includes(scope) === true;
}

/** @returns a function that stops watching */
export function watchSession(): () => void {
  const stops = [
    sessionCheck.start(),
    // Check the session again, because another tab may log in or out.
    token.current.subscribe(() => sessionCheck.refresh()),
    effect(() => {
      if (!isDisconnected.value) refreshResources();
    }),
  ];
  return () => stops.forEach((stop) => stop());
}

export interface LoginCode {
  readonly code: string;
  /** Postpones the expiry of a hand-over code. */
  readonly renewal?: string | undefined;
}

/** Exchanges a single-use code or a password for a session. */
export async function logIn(
  proof: LoginCode | { readonly name: string; readonly password: string },
): Promise<void> {
  const body = 'code' in proof ? proof : { ...proof, device_token: deviceToken.current.peek() };
  const created = await request<Login>('POST', 'core/1.0/sessions', { body });
  if (created.device_token !== undefined) deviceToken.set(created.device_token);
  batch(() => {
    logoutNotice.value = undefined;
    token.set(created.token);
    sessionCheck.set(created.session);
  });
}

export async function changePassword(current: string, password: string): Promise<void> {
  const body = { current_password: current, password };
  const changed = await request<ChangedPassword>('PUT', `${CURRENT}/password`, { body });
  deviceToken.set(changed.device_token);
}

/** The browser discards the token even if the member cannot revoke it. */
export async function logOut(): Promise<void> {
  try {
    const { replicated } = await request<SessionRevocation>('DELETE', CURRENT, {
      timeoutMs: 10_000,
    });
    logoutNotice.value = replicated
      ? 'You have logged out.'
      : 'You have logged out. This member cannot reach a quorum, so other members may learn of it late.';
  } catch (error) {
    logoutNotice.value = `This browser has discarded your session, but it may remain valid until it expires. ${messageOf(error)}`;
  }
  token.set(undefined);
  sessionCheck.set(null);
}

/** The change that is about to end the session. Until its response arrives, a rejected session check waits. */
let ending: Promise<unknown> | undefined;

/** Waits for a change that ends all sessions, and then shows the login page with `notice`. */
export async function endingSession(change: Promise<unknown>, notice: string): Promise<void> {
  const end = async (): Promise<void> => {
    await change;
    // A user whom the application authenticates has no token, and stays logged in.
    if (token.current.peek() === undefined) return;
    logoutNotice.value = notice;
    token.set(undefined);
    sessionCheck.set(null);
  };
  const ended = end();
  ending = ended.catch(() => undefined);
  await ended;
}

async function checkSession(signal: AbortSignal): Promise<Session | null> {
  const sent = token.current.peek();
  // The login page sends no requests until a tab has a token.
  if (sent === undefined && sessionCheck.data === null) return null;
  try {
    return await request<Session>('GET', CURRENT, { signal, timeoutMs: CHECK_TIMEOUT_MS });
  } catch (error) {
    if (!(error instanceof ApiError) || !REJECTED.includes(error.status)) throw error;
    await ending;
    if (sent !== undefined && sent === token.current.peek()) {
      logoutNotice.value = messageOf(error);
      token.set(undefined);
    }
    return null;
  }
}
