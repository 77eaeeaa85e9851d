/** Measures requests to every kind of listener and to plain Fastify, compared with plain Nest on Fastify. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { underRequests } from './http-load.mjs';
import { startHttpSubjects } from './http-subjects.mjs';
import { measureInRounds } from './rounds.mjs';

/** Warm up by request count: on a busy machine, a fixed time does not guarantee that V8 has optimized the code. */
const WARM_UP_REQUESTS = 5_000;

/**
 * @param {{directory: string, connections: number, durationMs: number, rounds: number, log: (text: string) => void}} options
 */
export async function measureHttp(directory, { connections, durationMs, rounds, log }) {
  const folder = join(directory, 'http');
  await mkdir(folder);
  const { subjects, close } = await startHttpSubjects(folder);
  try {
    const load = { workers: connections, durationMs };
    const cases = subjects.map((subject) => {
      const { name, comparedWith } = subject;
      return { name, comparedWith, operation: 'GET', run: () => underRequests(subject, load) };
    });
    for (const subject of subjects) {
      await underRequests(subject, { ...load, durationMs: 0, atLeast: WARM_UP_REQUESTS });
    }
    return await measureInRounds(cases, { workers: connections, rounds, log });
  } finally {
    await close();
  }
}
