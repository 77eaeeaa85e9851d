/** Measures how the CPU time for each item changes at ten times the usual size. */
import { on, once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { freeAddresses } from '../demo/ports.mjs';
import { startChildCluster } from './child-cluster.mjs';
import { startChild } from './remote-calls.mjs';

const MEMBER = new URL('growth-member.mjs', import.meta.url);
const PLAIN = new URL('plain-application.mjs', import.meta.url);
const FACTOR = 10;
const USUAL = { items: 300, entities: 50 };
const STREAM_TIMEOUT_MS = 120_000;

/**
 * @param {string} directory an existing directory
 * @param {{rounds: number, log: (text: string) => void}} options
 * @returns {Promise<import('./report.mjs').Comparison[]>}
 */
export async function measureGrowth(directory, options) {
  const [address] = await freeAddresses(1);
  const { children, close } = await startMember(directory, { address });
  const [{ call }] = children;
  const results = [];
  try {
    for (const [name, cpuMs] of Object.entries({
      watches: (count) => call('watches', count),
      'SSE streams': (count) => withStreams(address, count, () => call('notify', count)),
      'rows of one insert()': (count) => call('insert', count),
    })) {
      await cpuMs(USUAL.items);
      const measure = async (count) => ({ [name]: count === 0 ? 0 : await cpuMs(count) });
      results.push(...(await compareSizes([0, USUAL.items], measure, options)));
    }
  } finally {
    await close();
  }
  const measure = (entities) => measureStartup(directory, entities);
  return [...results, ...(await compareSizes([1, USUAL.entities], measure, options))];
}

/** Subtracts the cost at the size `fixed`, which all sizes share. `measure` returns milliseconds by name. */
async function compareSizes([fixed, usual], measure, { rounds, log }) {
  const sizes = [fixed, usual, FACTOR * usual];
  const samples = sizes.map(() => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [at, size] of sizes.entries()) {
      samples[at].push(await measure(size));
      if (size > 0) log(`size ${size}, round ${round + 1}: ${JSON.stringify(samples[at].at(-1))}`);
    }
  }
  return Object.keys(samples[0][0]).map((name) => {
    // Use the best round, because other load only adds time, and the difference of two sizes is small.
    const [base, small, large] = samples.map((own) =>
      Math.min(...own.map((sample) => sample[name])),
    );
    const perItem = (ms, size) => (1000 * (ms - base)) / (size - fixed);
    return {
      name: `${sizes[2]} ${name}`,
      unit: 'us of CPU time each',
      value: perItem(large, sizes[2]),
      baseline: perItem(small, usual),
      comparedWith: String(usual),
    };
  });
}

async function startMember(directory, settings) {
  const folder = await mkdtemp(join(directory, 'growth-'));
  return startChildCluster(folder, MEMBER, () => settings, { size: 1 });
}

async function measureStartup(directory, entities) {
  const [address] = await freeAddresses(1);
  const { members, children, close } = await startMember(directory, { entities, address });
  const first = await children[0].call('startup').finally(close);
  const settings = { entities, address, stateDir: members[0].stateDir };
  return {
    'entities and migrations, first start': first,
    'entities, restart': await startupOf(startChild(MEMBER, settings, {})),
    'entities, plain Nest and TypeORM': await startupOf(startChild(PLAIN, { entities }, {})),
  };
}

function startupOf({ started, call, close }) {
  return started.then(() => call('startup')).finally(close);
}

async function withStreams(address, count, work) {
  const requests = [];
  const open = async () => {
    const signal = AbortSignal.timeout(STREAM_TIMEOUT_MS);
    const request = get(`http://${address}/stream`, { agent: false });
    requests.push(request.on('error', () => undefined));
    const [response] = await once(request, 'response', { signal });
    for await (const [chunk] of on(response, 'data', { signal }))
      if (chunk.includes('reset')) break;
  };
  try {
    // In groups, which fit into the server's queue of connections.
    while (requests.length < count) await Promise.all(Array.from({ length: 100 }, open));
    return await work();
  } finally {
    for (const request of requests) request.destroy();
  }
}
