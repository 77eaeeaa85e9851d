/** The time, and the visibility of the tab, as signals. */
import { effect, signal } from '@preact/signals';

export const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => {
  isVisible.value = !document.hidden;
});

/** The browser's time in milliseconds. It advances every second while the tab is visible. */
export const now = signal(Date.now());
effect(() => {
  if (!isVisible.value) return undefined;
  now.value = Date.now();
  const timer = setInterval(() => (now.value = Date.now()), 1_000);
  return () => clearInterval(timer);
});

/** The member's clock minus the browser's, in milliseconds. Relative times use the member's clock. */
export const clockOffsetMs = signal(0);

/** Resolves after `ms`, or as soon as `signal` aborts. */
export function delay(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', end);
  });
}
