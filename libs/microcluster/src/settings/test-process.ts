/** Detects whether this process runs tests, which may do things that would harm a real cluster. */

/** On `globalThis`, so that two copies of the package agree. */
const IS_DAEMON = Symbol.for('@microcluster/nest/daemon-process');

/** Declares that this process is a real daemon. From then on, no environment variable makes it a test process. */
export function markDaemonProcess(): void {
  Reflect.set(globalThis, IS_DAEMON, true);
}

export function isDaemonProcess(): boolean {
  return IS_DAEMON in globalThis;
}

/** Call it at the moment of use: an object may be created before the process is marked as a daemon. */
export function isTestProcess(environment = process.env): boolean {
  if (isDaemonProcess()) return false;
  const { VITEST, JEST_WORKER_ID, NODE_TEST_CONTEXT, NODE_ENV } = environment;
  return (
    VITEST !== undefined ||
    JEST_WORKER_ID !== undefined ||
    NODE_TEST_CONTEXT !== undefined ||
    NODE_ENV === 'test'
  );
}
