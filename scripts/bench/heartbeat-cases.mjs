/**
 * Measures the leader's cost of a heartbeat round, compared with the same requests from plain undici on keep-alive
 * connections.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Client } from 'undici';
import { sendHeartbeat } from '../../libs/microcluster/dist/cluster/heartbeat/send-heartbeat.js';
import { Peers } from '../../libs/microcluster/dist/cluster/peers/peers.js';
import { generateKeyPair } from '../../libs/microcluster/dist/state/certificates/generate.js';
import { MemberIdentity } from '../../libs/microcluster/dist/state/member-identity.js';
import { TrustedConnections } from '../../libs/microcluster/dist/state/trust/trusted-connections.js';
import { measureInRounds } from './rounds.mjs';
import { summarize } from './statistics.mjs';

const MEMBERS = 50;
const PATH = '/core/internal/heartbeat';
const MEMBER_PROGRAM = fileURLToPath(new URL('heartbeat-members.mjs', import.meta.url));

/** @param {{durationMs: number, rounds: number, log: (text: string) => void}} options */
export async function measureHeartbeats(_directory, { durationMs, rounds, log }) {
  const keyPair = await generateKeyPair({ commonName: 'cluster' });
  const settings = JSON.stringify({ ...keyPair, count: MEMBERS });
  const members = fork(MEMBER_PROGRAM, [settings]);
  const closing = [() => members.disconnect()];
  try {
    const [addresses] = await once(members, 'message');
    const table = addresses.map((address, at) => ({ name: `member-${at}`, address, ...keyPair }));
    const peers = peersOf(table, keyPair);
    closing.push(() => peers.onApplicationShutdown());
    const clients = addresses.map((address) => {
      const connect = { ca: keyPair.certificate, checkServerIdentity: () => undefined };
      return new Client(`https://${address}`, { connect });
    });
    closing.push(() => Promise.all(clients.map((client) => client.destroy())));

    const ours = async () => {
      const info = heartbeatOf(table);
      const { signal } = new AbortController();
      await Promise.all(addresses.map((address) => sendHeartbeat(peers, address, info, signal)));
    };
    const alone = async () => {
      const body = JSON.stringify(heartbeatOf(table));
      const sendRequest = async (client) => {
        const reply = await client.request({ method: 'POST', path: PATH, body });
        await reply.body.text();
      };
      await Promise.all(clients.map(sendRequest));
    };
    // The first round of each case opens the connections.
    for (const round of [ours, alone]) await round();
    const base = `undici, ${MEMBERS} requests`;
    const cases = [
      { name: base, operation: 'round', run: () => underRounds(alone, durationMs) },
      {
        name: `heartbeats to ${MEMBERS}`,
        comparedWith: base,
        operation: 'round',
        run: () => underRounds(ours, durationMs),
      },
    ];
    return await measureInRounds(cases, { workers: 1, rounds, log });
  } finally {
    for (const close of closing.toReversed()) await close();
  }
}

/** Runs rounds sequentially. Counts the CPU time of this process, which acts as the leader. */
async function underRounds(round, durationMs) {
  const latencies = [];
  const began = performance.now();
  const before = process.cpuUsage();
  while (performance.now() - began < durationMs) {
    const start = performance.now();
    await round();
    latencies.push(performance.now() - start);
  }
  const { user, system } = process.cpuUsage(before);
  return summarize(latencies, performance.now() - began, 0, user + system);
}

function peersOf(table, keyPair) {
  const identity = new MemberIdentity({
    name: 'leader',
    address: '',
    server: keyPair,
    cluster: keyPair,
  });
  const args = { timeouts: { request: 30_000 } };
  return new Peers(
    identity,
    { list: () => table, connections: new TrustedConnections() },
    args,
    console,
  );
}

function heartbeatOf(table) {
  const members = table.map(({ name, address, certificate }) => [
    address,
    {
      name,
      address,
      certificate,
      role: 'voter',
      schema_internal_version: 1,
      schema_external_version: 1,
      last_heartbeat: new Date(),
      status: 'ONLINE',
      extensions: [],
      secret: '',
    },
  ]);
  return {
    begin_round: false,
    max_schema_internal: 1,
    max_schema_external: 1,
    cluster_members: Object.fromEntries(members),
    leader_address: table[0].address,
    dqlite_roles: {},
  };
}
