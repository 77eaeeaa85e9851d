/** The exchange over real TLS on loopback: between two machines, with an impostor, and through a relay. */
import { createSecretKey, randomBytes, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { statusOf } from '../../errors/error-mapping.js';
import { Address } from '../../protocol/address.js';
import { channelBindingOf, MAX_FORMATION_BYTES, sealedSchema } from '../../protocol/formation.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { answerSealedHello } from './answer-hello.js';
import type { FormationRecord } from './decide-formation.js';
import { FOUNDERS, machineOf } from './formation.fixture.js';
import { sendHello } from './send-hello.js';

const OLD = createSecretKey(randomBytes(32));
const NEW = createSecretKey(randomBytes(32));
const HELLO = { ...machineOf('n1'), proposes: true };
const { signal } = new AbortController();

type Reply = readonly [status: number, body: string];
let pair: KeyPair;

beforeAll(async () => {
  pair = await generateKeyPair({ commonName: 'n2' });
});

/** Starts an HTTPS server until the test finishes, and returns its address. */
async function serve(respond: (body: string, binding: Buffer) => Reply | Promise<Reply>) {
  const options = { cert: pair.certificate, key: pair.privateKey };
  const server = createServer(options, async (incoming, response) => {
    if (!(incoming.socket instanceof TLSSocket)) throw new TypeError('not a TLS connection');
    const binding = channelBindingOf(incoming.socket);
    const [status, body] = await respond(await text(incoming), binding);
    response.writeHead(status).end(body);
  });
  const address = await freeAddress();
  await once(server.listen(Address.parse(address).port, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return address;
}

const success = (metadata: unknown): Reply => [200, JSON.stringify({ type: 'sync', metadata })];

/** The founder n2, which is blank. */
async function founder(...secrets: KeyObject[]) {
  const update = vi.fn<(change: (record: FormationRecord) => FormationRecord) => Promise<void>>();
  const deps = {
    settings: { founders: FOUNDERS },
    machine: { secrets, self: machineOf('n2'), update },
    admissions: {
      request: () => Promise.reject(new Error('n2 is not a member')),
      joinableReleases: async () => [],
    },
  };
  const replies: Reply[] = [];
  const address = await serve(async (body, binding) => {
    const { sealed } = sealedSchema.parse(JSON.parse(body));
    // An aborted signal skips the delay of a rejection.
    const reply = await answerSealedHello(deps, sealed, binding, AbortSignal.abort()).then(
      (answer) => success({ sealed: [answer] }),
      (error: unknown): Reply => [statusOf(error), ''],
    );
    replies.push(reply);
    return reply;
  });
  return { address, update, replies };
}

async function forward(address: string, body: string): Promise<Reply> {
  const { host, port } = Address.parse(address);
  const outgoing = request({ host, port, method: 'POST', rejectUnauthorized: false, agent: false });
  const [response] = await once(outgoing.end(body), 'response');
  return [response.statusCode, await text(response)];
}

describe('two machines', () => {
  it.each([
    ['the same secret', [OLD], [OLD]],
    ['a new secret on the sender only', [NEW, OLD], [OLD]],
    ['a new secret on the receiver only', [NEW], [OLD, NEW]],
  ])('talk with %s', async (_, sender, receiver) => {
    const { address } = await founder(...receiver);
    expect(await sendHello(address, HELLO, sender, signal)).toEqual({
      kind: 'answered',
      answer: machineOf('n2'),
    });
  });

  it('find out that their secrets differ, and the receiver changes nothing', async () => {
    const { address, update } = await founder(NEW);
    expect(await sendHello(address, HELLO, [OLD], signal)).toEqual({ kind: 'wrong-secret' });
    expect(update).not.toHaveBeenCalled();
  });

  it('report why a connection fails', async () => {
    expect(await sendHello(await freeAddress(), HELLO, [OLD], signal)).toEqual({
      kind: 'unreachable',
      reason: 'nothing listens there',
    });
  });
});

describe('a server without the secret', () => {
  it('cannot read the hello, or return it as the answer', async () => {
    let received = '';
    const address = await serve((body) => {
      received = body;
      return success(JSON.parse(body));
    });
    expect(await sendHello(address, HELLO, [OLD], signal)).toEqual({ kind: 'wrong-secret' });
    const { sealed } = sealedSchema.strict().parse(JSON.parse(received));
    expect(Buffer.from(sealed.join(''), 'base64').includes(HELLO.machine)).toBe(false);
  });

  it('cannot relay the hello to a real founder', async () => {
    const { address, update, replies } = await founder(OLD);
    const relay = await serve((body) => forward(address, body));
    expect(await sendHello(relay, HELLO, [OLD], signal)).toEqual({ kind: 'wrong-secret' });
    expect(replies).toEqual([[403, '']]);
    expect(update).not.toHaveBeenCalled();
  });

  it('cannot replay a real answer', async () => {
    const { address, replies } = await founder(OLD);
    await sendHello(address, HELLO, [OLD], signal);
    const replaying = await serve(() => replies[0] ?? [500, '']);
    expect(await sendHello(replaying, HELLO, [OLD], signal)).toEqual({ kind: 'wrong-secret' });
  });

  it.each<[Reply, string]>([
    [[404, 'its text'], 'no-formation'],
    [success(machineOf('n2', { version: 'its text' })), 'no-formation'],
    [success({ sealed: ['its text'] }), 'wrong-secret'],
    [[200, 'its text'.repeat(MAX_FORMATION_BYTES)], 'unreachable'],
  ])('cannot put its text into the status (%#)', async (reply, kind) => {
    const contact = await sendHello(await serve(() => reply), HELLO, [OLD], signal);
    expect(contact.kind).toBe(kind);
    expect(JSON.stringify(contact)).not.toContain('its text');
  });
});
