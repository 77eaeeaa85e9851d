/** Captures what a function throws, so that tests can assert on it. */

/** @returns the error, or undefined when `run` returns */
export function faultOf(run: () => unknown): unknown {
  try {
    run();
    return undefined;
  } catch (error) {
    return error;
  }
}
