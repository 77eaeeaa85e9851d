/** The access decision as a table (protocol.md, "Order of checks"). */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CLOSED_RULE } from './access-rule.js';
import { decideAccess, type AccessInput } from './decide-access.js';

const baseline: AccessInput = {
  listener: 'core',
  method: 'GET',
  hasHandler: true,
  rule: { ...CLOSED_RULE, listeners: ['core'] },
  isShuttingDown: false,
  database: { open: true, text: 'Database is online' },
  trusted: true,
};
const closed = { open: false, text: 'Database is not yet initialized' };
const waiting = { open: false, transactions: true, text: 'Database is waiting for an upgrade' };
const rule = (changes: Partial<AccessInput['rule']>) => ({ ...baseline.rule, ...changes });

interface Row {
  readonly what: string;
  readonly input: Partial<AccessInput>;
  readonly response: readonly [number, string] | 'allow';
}

const rows: readonly Row[] = [
  { what: 'a trusted caller of an open daemon', input: {}, response: 'allow' },
  { what: 'another listener', input: { listener: 'unix' }, response: [404, 'not found'] },
  {
    what: 'another listener during shutdown',
    input: { listener: 'unix', isShuttingDown: true },
    response: [404, 'not found'],
  },
  {
    what: 'a shutdown',
    input: { isShuttingDown: true },
    response: [503, 'Daemon is shutting down'],
  },
  {
    what: 'a shutdown, on a route that allows it',
    input: { isShuttingDown: true, rule: rule({ allowedDuringShutdown: true }) },
    response: 'allow',
  },
  {
    what: 'a shutdown before initialization',
    input: { isShuttingDown: true, database: closed },
    response: [503, 'Daemon is shutting down'],
  },
  {
    what: 'a closed database',
    input: { database: closed },
    response: [503, 'Database is not yet initialized'],
  },
  {
    what: 'a closed database, allowed before initialization',
    input: { database: closed, rule: rule({ allowedBeforeInit: true }) },
    response: 'allow',
  },
  {
    what: 'a database that waits for an upgrade, allowed while it does',
    input: { database: waiting, rule: rule({ allowedWhileWaiting: true }) },
    response: 'allow',
  },
  {
    what: 'a database that waits for an upgrade',
    input: { database: waiting },
    response: [503, waiting.text],
  },
  {
    what: 'a database that is closed, allowed while it waits for an upgrade',
    input: { database: closed, rule: rule({ allowedWhileWaiting: true }) },
    response: [503, closed.text],
  },
  {
    what: 'a closed database and an untrusted caller',
    input: { database: closed, trusted: false },
    response: [403, 'not authorized'],
  },
  ...[{ stateBeforeTrust: true }, { rule: rule({ allowUntrusted: true }) }].map((input): Row => ({
    what: `a state with a reason, an untrusted caller and ${Object.keys(input).join()}`,
    input: {
      ...input,
      database: { ...waiting, text: `${waiting.text}: c2 failed` },
      trusted: false,
    },
    response: [503, waiting.text],
  })),
  {
    what: 'HEAD',
    input: { method: 'HEAD', hasHandler: false },
    response: [404, "Method 'HEAD' not found"],
  },
  {
    what: 'OPTIONS from an untrusted caller',
    input: { method: 'OPTIONS', hasHandler: false, trusted: false },
    response: [404, "Method 'OPTIONS' not found"],
  },
  {
    what: 'HEAD that the application declares',
    input: { method: 'HEAD', hasHandler: true },
    response: 'allow',
  },
  { what: 'a missing handler', input: { hasHandler: false }, response: [501, 'not implemented'] },
  {
    what: 'a missing handler, an untrusted caller',
    input: { hasHandler: false, trusted: false },
    response: [501, 'not implemented'],
  },
  {
    what: 'a missing handler of the database path, an untrusted caller',
    input: { hasHandler: false, trusted: false, trustBeforeHandler: true },
    response: [403, 'not authorized'],
  },
  {
    what: 'a missing handler of the database path, a member',
    input: { hasHandler: false, trustBeforeHandler: true },
    response: [501, 'not implemented'],
  },
  { what: 'an untrusted caller', input: { trusted: false }, response: [403, 'not authorized'] },
  {
    what: 'an untrusted caller on a route that allows it',
    input: { trusted: false, rule: rule({ allowUntrusted: true }) },
    response: 'allow',
  },
];

describe('decideAccess', () => {
  it.each(rows)('decides for $what', ({ input, response }) => {
    const decision = decideAccess({ ...baseline, ...input });
    expect(decision.allow ? 'allow' : [decision.status, decision.text]).toEqual(response);
  });

  it('never allows an untrusted caller unless the rule does', async () => {
    await fc.assert(
      fc.property(
        fc.record({
          method: fc.constantFrom('GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'HEAD', 'OPTIONS'),
          hasHandler: fc.boolean(),
          isShuttingDown: fc.boolean(),
          trustBeforeHandler: fc.boolean(),
          open: fc.boolean(),
          allowedBeforeInit: fc.boolean(),
          allowedDuringShutdown: fc.boolean(),
        }),
        ({ open, allowedBeforeInit, allowedDuringShutdown, ...input }) => {
          const decision = decideAccess({
            ...baseline,
            ...input,
            trusted: false,
            database: { open, text: 'closed' },
            rule: rule({ allowedBeforeInit, allowedDuringShutdown }),
          });
          expect(decision.allow).toBe(false);
        },
      ),
    );
  });
});
