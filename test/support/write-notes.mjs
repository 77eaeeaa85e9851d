/**
 * Creates notes on the hosts in its arguments, and prints each acknowledged write as a line of JSON. The first argument
 * is the timeout of a request in milliseconds.
 */
import { writeWithFailover } from '../../scripts/demo/failover-client.mjs';

const [timeoutMs, ...hosts] = process.argv.slice(2);

async function create(host, text) {
  const response = await fetch(`http://${host}:3000/notes`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ text }),
    signal: AbortSignal.timeout(Number(timeoutMs)),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(body);
}

for await (const write of writeWithFailover(hosts, create, AbortSignal.timeout(900_000))) {
  console.log(JSON.stringify(write));
}
