/** Measures a request with an API token, compared with an unprotected request that runs one query. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '../demo/ports.mjs';
import { startCountingWithChildren } from './cpu-time.mjs';
import { underRequests } from './http-load.mjs';
import { startProcess, tcp } from './http-subjects.mjs';
import { measureInRounds } from './rounds.mjs';

const DAEMON = fileURLToPath(new URL('token-daemon.mjs', import.meta.url));
const BASELINE = 'unprotected, one query';
const WARM_UP_REQUESTS = 5_000;

/**
 * Also measures one connection, because concurrent requests share the query that checks their tokens.
 *
 * @param {{connections: number, durationMs: number, rounds: number, log: (text: string) => void}} options
 */
export async function measureTokens(directory, { connections, durationMs, rounds, log }) {
  const stateDir = join(directory, 'api-tokens');
  await mkdir(stateDir);
  const [core, web] = await freeAddresses(2);
  const daemon = startProcess(DAEMON, { stateDir, core, web });
  try {
    const token = await daemon.started;
    const server = { at: tcp(web), pids: [daemon.pid] };
    const subjects = [
      { ...server, name: BASELINE, path: '/query' },
      { ...server, name: 'API token', comparedWith: BASELINE, path: '/token', token },
    ];
    for (const subject of subjects)
      await underRequests(subject, { workers: 1, durationMs: 0, atLeast: WARM_UP_REQUESTS });
    const rows = [];
    for (const workers of new Set([1, connections])) {
      const load = { workers, durationMs, countCpu: startCountingWithChildren };
      const cases = subjects.map((subject) => {
        const { name, comparedWith } = subject;
        return { name, comparedWith, operation: 'GET', run: () => underRequests(subject, load) };
      });
      rows.push(...(await measureInRounds(cases, { workers, rounds, log })));
    }
    return rows;
  } finally {
    await daemon.end();
  }
}
