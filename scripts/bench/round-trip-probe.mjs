/** Measures the round trip to a probe in another network namespace with a UDP echo. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { serveCalls } from './remote-calls.mjs';
import { summarize } from './statistics.mjs';

/** Every port is free in a new namespace. */
const ECHO_PORT = 7;
const ECHO_TIMEOUT_MS = 5_000;

const echo = createSocket('udp4');
echo.on('message', (message, { port, address }) => echo.send(message, port, address));
await once(echo.bind(ECHO_PORT), 'listening');

/** The probes that `startProbing()` began. */
let background;

serveCalls({
  probe: (host, count) => probeUntil(host, 0, (sent) => sent === count),
  startProbing(host, intervalMs) {
    background = { isStopped: false };
    background.figures = probeUntil(host, intervalMs, () => background.isStopped);
  },
  stopProbing() {
    background.isStopped = true;
    return background.figures;
  },
});

/** @returns {Promise<{p50: number, p99: number, probes: number}>} round trips in milliseconds */
async function probeUntil(host, intervalMs, isDone) {
  const socket = createSocket('udp4');
  const latencies = [];
  try {
    socket.connect(ECHO_PORT, host);
    await once(socket, 'connect');
    while (!isDone(latencies.length)) {
      const reply = once(socket, 'message', { signal: AbortSignal.timeout(ECHO_TIMEOUT_MS) });
      const start = performance.now();
      socket.send('probe');
      await reply;
      latencies.push(performance.now() - start);
      await sleep(intervalMs);
    }
  } finally {
    socket.close();
  }
  const { p50, p99 } = summarize(latencies, NaN, 0);
  return { p50, p99, probes: latencies.length };
}
