/** The shop's HTTP clients. They have their own process, so that they can run in a network namespace. */
import { startCountingWithChildren } from './cpu-time.mjs';
import { underRequests } from './http-load.mjs';
import { serveCalls } from './remote-calls.mjs';

serveCalls({
  load({ isPost, ...target }, load) {
    const body = isPost ? () => ({}) : undefined;
    return underRequests({ ...target, body }, { ...load, countCpu: startCountingWithChildren });
  },
});
