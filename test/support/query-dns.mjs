/** Queries a DNS server for one name every 10 ms, and prints the time since the previous answer for each answer. */
import { Resolver } from 'node:dns/promises';
import { setTimeout } from 'node:timers/promises';

const [server, name] = process.argv.slice(2);
const ends = AbortSignal.timeout(30 * 60_000);
let last = performance.now();

while (!ends.aborted) {
  // A new resolver has no cache, and does not back off after a failure.
  const resolver = new Resolver({ timeout: 500, tries: 1 });
  resolver.setServers([server]);
  resolver.resolve4(name).then(
    ([value]) => {
      console.log(JSON.stringify({ value, pauseMs: performance.now() - last }));
      return (last = performance.now());
    },
    () => undefined,
  );
  await setTimeout(10);
}
