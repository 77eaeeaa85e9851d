/**
 * A TCP proxy that injects faults into one host's outgoing connections. It runs in the member's network namespace.
 *
 * Its argument is a list of peers, `["ip:port", ...]`. It prints the local port for each, `{"ip:port": port}`. It then
 * reads lines of `{"ip:port": {"forward": CONDITION, "backward": CONDITION}}`, each of which replaces all conditions.
 * It exits when its standard input closes.
 */
import { once, setMaxListeners } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { endLostPeers } from '../../../../libs/dqlite/dist/native/lost-peers.js';

/** The delay that simulates a lost packet: TCP's minimum retransmission timeout. */
const RETRANSMISSION_MS = 200;

/** The maximum number of bytes in flight in one direction before the sender must wait. */
const WINDOW = 1024 * 1024;

/** One direction of all connections to one peer. */
class Direction {
  #condition = {};
  #freeAt = 0;
  #healed = deferred();
  #rateChanged = new AbortController();

  set condition(condition) {
    if (condition?.bytesPerSecond !== this.#condition.bytesPerSecond) {
      this.#freeAt = 0;
      this.#rateChanged.abort();
      this.#rateChanged = new AbortController();
      setMaxListeners(0, this.#rateChanged.signal);
    }
    this.#condition = condition ?? {};
    this.#healed.resolve();
    this.#healed = deferred();
  }

  /**
   * The arrival time of bytes that are sent now, on the `performance.now()` clock. They arrive earlier if `signal`
   * aborts, because the bytes that a throttle has queued would otherwise block the link for minutes after its end.
   */
  arrival(bytes) {
    const { delayMs = 0, bytesPerSecond, lossPercent = 0 } = this.#condition;
    const now = performance.now();
    const lost = Math.random() * 100 < lossPercent ? RETRANSMISSION_MS : 0;
    if (bytesPerSecond === undefined) return { at: now + delayMs + lost };
    this.#freeAt = Math.max(now, this.#freeAt) + (bytes / bytesPerSecond) * 1000;
    return { at: this.#freeAt + delayMs + lost, signal: this.#rateChanged.signal };
  }

  async open() {
    while (this.#condition.isCut) await this.#healed.promise;
  }
}

function deferred() {
  let resolve;
  const promise = new Promise((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

/** Forwards one direction of a connection, in order. */
async function carry(from, to, direction) {
  let inFlight = 0;
  let tail = Promise.resolve();
  const deliver = async (chunk, { at, signal }) => {
    const wait = at - performance.now();
    if (wait > 0) await sleep(wait, undefined, { signal }).catch(() => undefined);
    await direction.open();
    if (!to.write(chunk)) await once(to, 'drain');
    inFlight -= chunk.length;
  };
  try {
    // Keep the sockets open at the end of the input, because delayed bytes are still in flight.
    for await (const chunk of from.iterator({ destroyOnReturn: false })) {
      inFlight += chunk.length;
      const arrival = direction.arrival(chunk.length);
      tail = tail.then(() => deliver(chunk, arrival));
      tail.catch(() => from.destroy());
      if (inFlight > WINDOW) await tail;
    }
    await tail;
    to.end();
  } catch {
    from.destroy();
    to.destroy();
  }
}

// This process owns the sockets that the member would otherwise monitor. Without monitoring, a connection that was
// partitioned repeatedly stays in TCP backoff for a minute after the network recovers.
endLostPeers();

const directions = new Map();
const ports = {};
for (const peer of JSON.parse(process.argv[2])) {
  const [host, port] = peer.split(':');
  const both = { forward: new Direction(), backward: new Direction() };
  directions.set(peer, both);
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
    const far = connect({ host, port: Number(port), allowHalfOpen: true, noDelay: true });
    for (const [one, other] of [
      [near, far],
      [far, near],
    ]) {
      one.on('error', () => other.destroy());
    }
    void carry(near, far, both.forward);
    void carry(far, near, both.backward);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  ports[peer] = server.address().port;
}
process.stdout.write(`${JSON.stringify(ports)}\n`);
for await (const line of createInterface({ input: process.stdin })) {
  const conditions = JSON.parse(line);
  for (const [peer, { forward, backward }] of directions) {
    forward.condition = conditions[peer]?.forward;
    backward.condition = conditions[peer]?.backward;
  }
  process.stdout.write('{}\n');
}
process.exit(0);
