/**
 * Marks the requests that a cluster hook sends. The hook's own daemon serves them while it still rejects other callers,
 * because it is bootstrapping, joining or starting the application (protocol.md, "Hooks").
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingHttpHeaders } from 'node:http';

/** Its value is the random ID of one call of a hook. */
export const HOOK_CALL_HEADER = 'x-microcluster-hook';

const context = new AsyncLocalStorage<string>();

/** Runs `hook` as the call `id`. */
export function runAsHookCall<T>(id: string, hook: () => Promise<T>): Promise<T> {
  return context.run(id, hook);
}

/** The ID of the hook call that the current code belongs to. */
export function currentHookCall(): string | undefined {
  return context.getStore();
}

/** The ID of the hook call that has sent a request. */
export function hookCallOf({
  headers,
}: {
  readonly headers: IncomingHttpHeaders;
}): string | undefined {
  const id = headers[HOOK_CALL_HEADER];
  return typeof id === 'string' ? id : undefined;
}
