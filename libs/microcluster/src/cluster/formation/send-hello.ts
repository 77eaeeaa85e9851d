/** Sends a hello to one founder, over a TLS connection that only the shared secret authenticates. */
import type { KeyObject } from 'node:crypto';
import type tls from 'node:tls';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { connectUntraced } from '@microcluster/dqlite/internal/untraced';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { tlsConnector } from '../../client/endpoint.js';
import { HttpConnection } from '../../client/http-connection.js';
import { readEnvelope } from '../../client/read-envelope.js';
import { causesOf } from '../../errors/causes.js';
import { findSystemProblem } from '../../errors/hints.js';
import { Address } from '../../protocol/address.js';
import {
  channelBindingOf,
  FORMATION_PATH,
  MAX_FORMATION_BYTES,
  Seal,
  sealedSchema,
} from '../../protocol/formation.js';
import { answerSchema, type Contact, type Hello } from './messages.js';

/** The timeout for resolving the name, connecting and receiving the answer, in milliseconds. */
const TIMEOUT_MS = 5_000;

/**
 * Never rejects. The result contains no text from a server that has not proved that it knows a secret.
 *
 * @param address the founder's `ip:port` or `host:port`. A host name is resolved at each call.
 */
export async function sendHello(
  address: string,
  hello: Hello,
  secrets: readonly KeyObject[],
  signal: AbortSignal,
): Promise<Contact> {
  const target = Address.parse(address);
  const timeout = timeLimit(TIMEOUT_MS);
  const either = anySignal(signal, timeout);
  const connect = tlsConnector({ address }, { minVersion: 'TLSv1.3', rejectUnauthorized: false });
  let socket: tls.TLSSocket | undefined;
  try {
    socket = await connectUntraced(() => connect(either));
    const binding = channelBindingOf(socket);
    const sealed = secrets.map((secret) => new Seal(secret, binding, 'hello').close(hello));
    const { status, text } = await post(socket, target, JSON.stringify({ sealed }), either);
    if (status === 403) return { kind: 'wrong-secret' };
    if (status === 503) return { kind: 'unreachable', reason: 'its daemon is stopping' };
    return readAnswer(status, text, secrets, binding);
  } catch (error) {
    return {
      kind: 'unreachable',
      reason: timeout.aborted ? 'it does not respond' : reasonOf(error),
    };
  } finally {
    socket?.destroy();
  }
}

async function post(
  socket: tls.TLSSocket,
  target: Address,
  body: string,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly text: string }> {
  const host = target.toHostHeader();
  const endpoint = { label: host, host, origin: `https://${host}`, connect: async () => socket };
  // Ignore errors until the connection below has loaded its HTTP client, and handles them.
  socket.on('error', () => undefined);
  const connection = await HttpConnection.to(endpoint, {
    maxReplyBytes: MAX_FORMATION_BYTES,
    staysOpen: false,
  });
  try {
    const headers = { host, 'content-type': 'application/json' };
    const reply = await connection.request({
      method: 'POST',
      path: FORMATION_PATH,
      headers,
      body,
      signal,
    });
    return { status: reply.statusCode, text: await reply.body.text() };
  } finally {
    connection.destroy();
  }
}

function readAnswer(
  status: number,
  text: string,
  secrets: readonly KeyObject[],
  binding: Buffer,
): Contact {
  let sealed: string;
  try {
    const metadata = readEnvelope({ status, statusText: '', text }, FORMATION_PATH);
    [sealed = ''] = sealedSchema.parse(metadata).sealed;
  } catch {
    return { kind: 'no-formation' };
  }
  const message = secrets
    .map((secret) => new Seal(secret, binding, 'answer').open(sealed))
    .find((opened) => opened !== undefined);
  if (message === undefined) return { kind: 'wrong-secret' };
  const { data: answer } = answerSchema.safeParse(message);
  return answer === undefined ? { kind: 'no-formation' } : { kind: 'answered', answer };
}

function reasonOf(error: unknown): string {
  const problems = [...causesOf(error)].map((cause) => findSystemProblem('connect-member', cause));
  return problems.find((problem) => problem !== undefined)?.description ?? 'the connection failed';
}
