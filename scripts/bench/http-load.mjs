/**
 * Generates HTTP load on keep-alive connections. Each connection sends its next request when it has the previous
 * response.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { finished } from 'node:stream/promises';
import { connect as connectTls } from 'node:tls';
import { startCounting } from './cpu-time.mjs';
import { summarize } from './statistics.mjs';

/** Most clients use a host name, not a member's address. */
const HOST = 'localhost';

/**
 * @param {import('./http-subjects.mjs').Subject} subject if `at` is a list, the connections are spread evenly over it
 * @param {{workers: number, durationMs: number, atLeast?: number, countCpu?: typeof startCounting}} load
 *   `workers` is the number of connections; `atLeast` is a minimum number of requests, regardless of the duration
 * @returns figures, see statistics.mjs; the CPU time includes only the servers
 */
export async function underRequests(
  subject,
  { workers, durationMs, atLeast = 0, countCpu = startCounting },
) {
  const listeners = [subject.at].flat();
  const request = requestsOf(subject);
  const latencies = [];
  let failed = 0;
  const sockets = await Promise.all(
    Array.from({ length: workers }, (_, at) => open(listeners[at % listeners.length])),
  );
  const cpuTime = countCpu(subject.pids);
  const began = performance.now();
  const isOver = (now) => now - began >= durationMs && latencies.length + failed >= atLeast;
  const worker = async (socket) => {
    let reply = '';
    let start = performance.now();
    socket.on('data', (chunk) => {
      reply += chunk;
      if (!isComplete(reply)) return;
      const now = performance.now();
      if (/^HTTP\/1\.1 20[01] /.test(reply)) latencies.push(now - start);
      else failed += 1;
      reply = '';
      start = now;
      if (isOver(now)) socket.destroy();
      else socket.write(request());
    });
    socket.write(request());
    await finished(socket).catch(() => undefined);
    if (!isOver(performance.now())) failed += 1;
  };
  await Promise.all(sockets.map(worker));
  return summarize(latencies, performance.now() - began, failed, cpuTime());
}

/** Returns a function that builds the raw request: a constant GET, or a POST with a new body each time. */
export function requestsOf({ path, body, token }) {
  const credential = token === undefined ? '' : `Authorization: Bearer ${token}\r\n`;
  const head = `${path} HTTP/1.1\r\nHost: ${HOST}\r\nAccept: application/json\r\n${credential}`;
  if (body === undefined) return () => `GET ${head}\r\n`;
  return () => {
    const text = JSON.stringify(body());
    const type = 'Content-Type: application/json';
    return `POST ${head}${type}\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`;
  };
}

async function open(at) {
  // The benchmark started this server, and its certificate is self-signed.
  const isPlain = 'socketPath' in at || at.isPlain === true;
  const target = 'socketPath' in at ? { path: at.socketPath } : at;
  const socket = isPlain ? connect(target) : connectTls({ ...target, rejectUnauthorized: false });
  await once(socket, isPlain ? 'connect' : 'secureConnect');
  socket.setEncoding('latin1');
  socket.on('error', () => socket.destroy());
  return socket;
}

export function isComplete(reply) {
  const head = reply.indexOf('\r\n\r\n');
  if (head < 0) return false;
  const length = /^content-length: (\d+)/im.exec(reply)?.[1];
  if (length === undefined) throw new Error(`The response has no Content-Length: ${reply}`);
  return reply.length >= head + 4 + Number(length);
}
