/** The shop's HTTP clients. They have their own process, so that they can run in a network namespace. */
import { startCountingWithChildren } from './cpu-time.mjs';
import { underRequests } from './http-load.mjs';
import { offerRequests } from './offered-load.mjs';
import { serveCalls } from './remote-calls.mjs';

const subjectOf = ({ isPost, ...target }) => ({ ...target, body: isPost ? () => ({}) : undefined });

serveCalls({
  load: (target, load) =>
    underRequests(subjectOf(target), { ...load, countCpu: startCountingWithChildren }),
  offer: (target, load) => offerRequests(subjectOf(target), load),
});
