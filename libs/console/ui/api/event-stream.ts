/**
 * Refreshes the displayed data after each cluster event.
 *
 * A browser opens at most six connections to a host, so the visible tabs share one stream. The tab that holds the lock
 * reads it, and notifies the others.
 */
import { effect } from '@preact/signals';
import { send } from './client.js';
import { delay, isVisible } from './clock.js';
import { refreshResources } from './resource.js';
import { sessionCheck } from './session.js';
import { scopedName } from './storage.js';

const RECONNECT_MS = 3_000;
/** The member sends a comment more often than this. */
const IDLE_TIMEOUT_MS = 60_000;

/** @returns a function that stops following */
export function followEvents(): () => void {
  const name = scopedName('events');
  const channel = new BroadcastChannel(name);
  channel.addEventListener('message', () => refreshResources('on-events'));
  const notify = (): void => {
    refreshResources('on-events');
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target origin
    channel.postMessage(null);
  };
  const stop = effect(() => {
    // Locks need a secure context. Without one, polling alone keeps the data current.
    if (!isVisible.value || !isSecureContext) return undefined;
    const stopped = new AbortController();
    const { signal } = stopped;
    navigator.locks.request(name, { signal }, () => follow(notify, signal)).catch(() => undefined);
    return () => stopped.abort();
  });
  return () => {
    stop();
    channel.close();
  };
}

async function follow(notify: () => void, stopped: AbortSignal): Promise<void> {
  while (!stopped.aborted) {
    await readStream(notify, stopped).catch(() => undefined);
    // Check the session, because a stream ends both with the session and when the member stops.
    sessionCheck.refresh();
    await delay(RECONNECT_MS, stopped);
  }
}

async function readStream(notify: () => void, stopped: AbortSignal): Promise<void> {
  const idle = new AbortController();
  let timer = setTimeout(() => idle.abort(), IDLE_TIMEOUT_MS);
  try {
    const signal = AbortSignal.any([stopped, idle.signal]);
    const reader = (await send('core/1.0/events', { signal })).body?.getReader();
    if (reader === undefined) return;
    // The content does not matter, because each page requests its data again.
    while (!(await reader.read()).done) {
      clearTimeout(timer);
      timer = setTimeout(() => idle.abort(), IDLE_TIMEOUT_MS);
      notify();
    }
  } finally {
    clearTimeout(timer);
  }
}
