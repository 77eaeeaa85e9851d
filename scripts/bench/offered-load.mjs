/** Sends HTTP requests at a fixed rate, whether or not the earlier ones have a response. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { isComplete, requestsOf } from './http-load.mjs';
import { summarize } from './statistics.mjs';

/**
 * Each request takes an idle connection, or opens one. A client that times out closes its connection.
 *
 * @param {{path: string, body?: () => object, at: {host: string, port: number}[]}} subject
 * @param {{perSecond: number, durationMs: number, timeoutMs: number}} load
 * @returns figures, see statistics.mjs, with the requests that were `rejected` with 503, and those that `timedOut`
 */
export async function offerRequests(subject, { perSecond, durationMs, timeoutMs }) {
  const request = requestsOf(subject);
  const idle = subject.at.map(() => []);
  const latencies = [];
  const counts = { rejected: 0, timedOut: 0, failed: 0 };
  let servedAt = 0;
  const send = async (at, dueAt) => {
    const socket = idle[at].pop() ?? open(subject.at[at]);
    const status = await exchange(socket, request(), timeoutMs);
    // Count from when the request was due, so that a client that falls behind hides no delay.
    const now = performance.now();
    if (status === undefined || now - dueAt > timeoutMs) counts.timedOut += 1;
    else if (status >= 300) counts[status === 503 ? 'rejected' : 'failed'] += 1;
    else {
      latencies.push(now - dueAt);
      servedAt = now;
    }
    if (status === undefined) socket.destroy();
    else idle[at].push(socket);
  };
  const [began, pending] = [performance.now(), new Set()];
  let wokeAt = began;
  for (let index = 0; index < (perSecond * durationMs) / 1000; index += 1) {
    const dueAt = began + (index * 1000) / perSecond;
    if (dueAt > wokeAt) {
      await sleep(Math.max(0, dueAt - performance.now()));
      wokeAt = performance.now();
    }
    const sent = send(index % idle.length, dueAt).then(() => pending.delete(sent));
    pending.add(sent);
  }
  await Promise.all(pending);
  for (const socket of idle.flat()) socket.destroy();
  const { rejected, timedOut, failed } = counts;
  // Include the time that the server needed for its queue after the last request.
  const servedMs = Math.max(durationMs, servedAt - began);
  return { ...summarize(latencies, servedMs, failed), rejected, timedOut };
}

function open({ host, port }) {
  const socket = connect({ host, port, noDelay: true }).setEncoding('latin1');
  return socket.on('error', () => socket.destroy());
}

/** @returns {Promise<number | undefined>} the status, or undefined without a response in time */
function exchange(socket, request, timeoutMs) {
  return new Promise((resolve) => {
    let reply = '';
    const end = (status) => {
      clearTimeout(timer);
      socket.off('data', onData);
      resolve(status);
    };
    const onData = (chunk) => {
      reply += chunk;
      if (isComplete(reply)) end(Number(reply.slice(9, 12)));
    };
    const timer = setTimeout(end, timeoutMs);
    socket.on('data', onData).write(request);
  });
}
