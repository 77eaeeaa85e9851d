/** Asks the network whether a device has an address. The kernel sends the ARP or NDP request, so this needs no privileges. */
import { createSocket } from 'node:dgram';
import { performance, sleep } from '@microcluster/dqlite/internal/timers';
import { z } from 'zod';
import { queryIp } from './find-interface.js';

const DISCARD_PORT = 9;
const POLL_MS = 100;
/** The kernel repeats an unanswered request after a second. */
const RESPONSE_MS = 1_500;
/** The kernel waits 5 s before it verifies a stale entry. */
const TIMEOUT_MS = 6_000 + RESPONSE_MS;

const neighborsSchema = z.array(
  z.object({ lladdr: z.string().optional(), state: z.array(z.string()).default([]) }),
);

/**
 * The MAC address of the device that responds at `address`, which must be in a connected network. A stale entry is no
 * evidence, because the kernel can keep it long after its device has gone.
 *
 * @param ip the path of iproute2's program
 */
export async function findNeighbor(
  ip: string,
  address: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
  // If a firewall rejects the datagram, only an existing entry can count.
  await new Promise((resolve) =>
    socket.on('error', resolve).send('', DISCARD_PORT, address, resolve),
  );
  socket.close();
  const start = performance.now();
  for (; ; await sleep(POLL_MS, { signal })) {
    const entries = neighborsSchema.parse(await queryIp(ip, address, 'neighbor', 'show', 'to'));
    const having = (...states: string[]) =>
      entries.find(({ state }) => state.some((it) => states.includes(it)));
    const mac = having('REACHABLE')?.lladdr;
    const timeoutMs = having('DELAY', 'PROBE') ? TIMEOUT_MS : RESPONSE_MS;
    if (mac !== undefined || performance.now() - start >= timeoutMs) return mac;
  }
}
