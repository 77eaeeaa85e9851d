/**
 * Adds one record after another to the zone `home.arpa`, and tries the next member after a failure. It prints each
 * write as a line of JSON, with `gaveUp` if no member has acknowledged it in time.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const REQUEST_TIMEOUT_MS = 3_000;
const GIVE_UP_MS = 15_000;
const INTERVAL_MS = 200;

const [prefix, token, ...members] = process.argv.slice(2);
let current = 0;

async function put(name) {
  const response = await fetch(`https://${members[current]}/zones/home.arpa/records/${name}/A`, {
    method: 'PUT',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ values: ['192.0.2.10'] }),
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${body}`);
}

/** @returns the last error, if the client has given up */
async function write(name) {
  for (const deadline = AbortSignal.timeout(GIVE_UP_MS); ; await sleep(INTERVAL_MS)) {
    try {
      return await put(name);
    } catch (error) {
      if (deadline.aborted) return String(error.cause ?? error);
      current = (current + 1) % members.length;
    }
  }
}

for (let count = 0; ; count++) {
  const [name, began] = [`${prefix}-${count}`, performance.now()];
  const gaveUp = await write(name);
  console.log(JSON.stringify({ name, ms: Math.ceil(performance.now() - began), gaveUp }));
  await sleep(INTERVAL_MS);
}
