/**
 * Tests the Core API against the protocol on real sockets: every combination of endpoint, listener, state and caller,
 * and recorded exchanges byte for byte. Runs on a default application and on one with interfering global settings.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { catalog, type Reached, type Row } from './catalog.js';
import {
  HostileModule,
  makeHostile,
} from '../../libs/microcluster/src/http/routing/hostile-application.fixture.js';
import { errorOf, goRequest, parseResponse, type RawResponse } from './raw-http.js';
import { recordings } from './recordings.js';
import { expectedBody } from './recording.js';
import { rejection, situations, type Situation } from './situations.js';
import { Subject, type Caller, type State } from './subject.js';
import { REPOSITORY } from '../support/programs.js';

const KNOWN_METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH'];
const METHODS = [...KNOWN_METHODS, 'HEAD', 'OPTIONS', 'TRACE', 'PROPFIND'];
/** The callers that also send methods which the endpoint does not have. Trust matters only for known methods. */
const OTHER_METHODS_BY = new Map<Caller, readonly string[]>([
  ['socket', METHODS],
  ['member', METHODS],
  ['anonymous', [...KNOWN_METHODS, 'HEAD']],
]);
/** The number of concurrent requests. */
const AT_ONCE = 16;
/** The several hundred TLS handshakes are slow on a busy machine. */
const CATALOG_TIMEOUT_MS = 400_000;

const applications = [
  { kind: 'a default application', options: {} },
  {
    kind: 'an application with interfering settings',
    options: { configure: makeHostile, imports: [HostileModule] },
  },
];

it('the catalog lists every endpoint of the protocol', async () => {
  const paths = ['docs/reference/core-api.md', 'docs/internals/protocol.md'];
  const pages = await Promise.all(paths.map((path) => readFile(join(REPOSITORY, path), 'utf8')));
  // `test/management` tests the endpoints that only the management server has.
  const row = /^\| `([A-Z]+ \/core\S*)` *\| `(?!core:management`)/gm;
  const endpoints = [...pages.join('').matchAll(row)].map((match) => match[1]);
  const rows = catalog.map(({ method, path }) => `${method} ${path}`);
  expect(rows.toSorted()).toEqual(endpoints.toSorted());
});

describe.each(applications)('in $kind', ({ options }) => {
  let subject: Subject;

  beforeAll(async () => {
    subject = await Subject.create(options);
  });

  afterAll(async () => {
    await subject.close();
  });

  // The tests take one daemon through these states in order.
  describe.each<State>(['not initialised', 'starting', 'ready', 'shutting down'])('%s', (state) => {
    beforeAll(async () => {
      await subject.reach(state);
    });

    it(
      'every endpoint responds to every caller on every listener as the catalog specifies',
      { timeout: CATALOG_TIMEOUT_MS },
      async () => {
        const wrong: string[] = [];
        await each(cases(state), async ({ row, method, situation }) => {
          const expected = expectation(row, method, state, situation);
          if (expected === undefined) return; // the request would change something
          const response = await sendRequest(subject, row, method, situation);
          const fault = difference(response, expected, method);
          if (fault) {
            const { listener, caller } = situation;
            wrong.push(`${method} ${row.path} on ${listener} by ${caller}: ${fault}`);
          }
        });
        expect(wrong).toEqual([]);
      },
    );

    const recorded = recordings.filter((recording) => recording.state === state);
    it.for(recorded)('$title', async (recording) => {
      const { listener, caller } = recording;
      if (state === 'ready') await subject.trustCallers();
      const host = subject.hostFor(listener, caller);
      const bytes = recording.request(host, subject);
      const response = parseResponse(await subject.send(listener, caller, bytes));
      expect(response.statusLine, response.body).toBe(recording.statusLine);
      expect(response.headers).toEqual(
        [...recording.headers, `Content-Length: ${Buffer.byteLength(response.body)}`].sort(),
      );
      expect(response.body).toMatch(await expectedBody(recording.body, subject));
    });
  });
});

interface Case {
  readonly row: Row;
  readonly method: string;
  readonly situation: Situation;
}

/**
 * Yields every endpoint in every situation of the state, and the other methods on its path from a trusted and an
 * untrusted caller.
 */
function* cases(state: State): Generator<Case> {
  const paths = new Map(catalog.map((row) => [row.sent, row]));
  for (const situation of situations[state]) {
    for (const row of catalog) yield { row, method: row.method, situation };
    const methods = OTHER_METHODS_BY.get(situation.caller) ?? [];
    if (situation.listener === 'A') continue;
    for (const row of paths.values()) {
      const others = methods.filter((name) => rowsOf(row).every(({ method }) => method !== name));
      for (const method of others) yield { row, method, situation };
    }
  }
}

function rowsOf(row: Row): readonly Row[] {
  return catalog.filter((other) => other.path === row.path);
}

/** The expected response, or undefined for a request that would change something. */
function expectation(
  row: Row,
  method: string,
  state: State,
  situation: Situation,
): Reached | undefined {
  const rejected = rejection(rowsOf(row), method, state, situation);
  if (rejected) return rejected;
  const { fresh, closed, preInit, open, openForMember, stopping } = row.reached ?? {};
  if (situation.listener === 'P' && preInit) return preInit;
  if (state === 'not initialised') return fresh ?? closed;
  if (state === 'starting') return closed;
  if (state === 'shutting down') return stopping;
  return situation.listener === 'N' ? (openForMember ?? open) : open;
}

async function sendRequest(
  subject: Subject,
  row: Row,
  method: string,
  { listener, caller }: Situation,
): Promise<RawResponse> {
  const host = subject.hostFor(listener, caller);
  const body = row.method === method ? row.body : undefined;
  const bytes = goRequest(method, row.sent, host, { ...(body && { body }), keepAlive: true });
  const isHead = method === 'HEAD';
  return parseResponse(await subject.sendAgain(listener, caller, bytes, { isHead }), { isHead });
}

/** Describes how the response differs from the expected one. Undefined if it matches. */
function difference(response: RawResponse, expected: Reached, method: string): string | undefined {
  const error = errorOf(response.body);
  const right =
    expected.error === undefined ||
    method === 'HEAD' ||
    (typeof expected.error === 'string'
      ? error === expected.error
      : expected.error.test(error ?? ''));
  if (response.status === expected.status && right) return undefined;
  return `${response.status} ${error ?? response.body} instead of ${expected.status} ${expected.error ?? ''}`;
}

/** Runs `work` for every item, with limited concurrency. */
async function each<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  const iterator = items[Symbol.iterator]();
  const workers = Array.from({ length: AT_ONCE }, async () => {
    for (let next = iterator.next(); !next.done; next = iterator.next()) await work(next.value);
  });
  await Promise.all(workers);
}
