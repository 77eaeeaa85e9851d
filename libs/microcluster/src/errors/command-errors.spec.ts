import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { MicroclusterClientError } from './client-error.js';
import { explainCommandError } from './hints.js';
import { specificError } from './specific-error.js';

it.each([
  ['Database is not yet initialized', 'microctl init'],
  ['Database is still starting', 'microctl doctor'],
  [
    '3 join attempts were unsuccessful. Last error: Remote with address "10.0.0.3:8443" exists',
    'use a different address',
  ],
  [
    'Cluster member "c9" not found in truststore; please provide a node address',
    'microctl cluster list',
  ],
  [
    'Failed to execute pre-remove hook on cluster member "c3": Cannot connect to 10.0.0.3:8443: nothing listens there',
    '--force',
  ],
  [
    'cluster edit: Daemon is running (socket path exists: "/var/lib/microd/control.socket")',
    'systemctl stop',
  ],
  [
    'cluster edit: Contacted cluster member at "c2"; please shut down all cluster members',
    'systemctl stop',
  ],
  ['This "core_cluster_members" entry already exists (same certificate)', 'delete server.crt'],
  ['CoreTokenRecord not found', 'microctl tokens list'],
  ['1 join attempts were unsuccessful. Last error: Token expired', 'tokens add'],
])('appends a hint to %j', (text, hint) => {
  const advice = explainCommandError(new Error(text), true);
  expect(advice.startsWith(`${text}; `)).toBe(true);
  expect(advice).toContain(hint);
});

it('appends nothing for scripts, which compare the messages', () => {
  const text = 'Database is not yet initialized';
  expect(explainCommandError(new Error(text), false)).toBe(text);
});

it('explains a missing file', async () => {
  const error = await readFile('/nowhere/monday.mcb').catch((cause: unknown) => cause);
  expect(explainCommandError(error, true)).toBe(
    'There is no file "/nowhere/monday.mcb"; check the path',
  );
});

it('explains a directory in place of a file', async () => {
  const error = await readFile('/').catch((cause: unknown) => cause);
  expect(explainCommandError(error, true)).toMatch(
    /^A directory was given where a file is needed;/,
  );
});

it('explains a pipe in place of a file', () => {
  expect(explainCommandError(new Error('ESPIPE: invalid seek, read'), true)).toContain(
    'write it to a file',
  );
});

it('leaves other messages unchanged', () => {
  expect(explainCommandError(new Error('Token expired'), true)).toBe('Token expired');
  expect(explainCommandError(new Error('No leader was found; try again'), true)).toBe(
    'No leader was found; try again',
  );
});

it('takes the hint from the reason, whatever the message is', () => {
  const error = MicroclusterClientError.replied(404, 'gone', null, undefined, 'MEMBER_NOT_FOUND');
  expect(explainCommandError(new Error('gone', { cause: error }), true)).toBe(
    'gone; run "microctl cluster list" to see the names',
  );
});

it('does not repeat a hint that the message includes', () => {
  const error = specificError('CLOCKS_DIFFER', 'Not valid yet');
  expect(explainCommandError(error, true)).toBe('Not valid yet; check the clocks of both machines');
  const taken = specificError('NAME_TAKEN', 'Taken');
  expect(explainCommandError(taken, true)).toBe('Taken; join with another name');
});

it("does not add the TOKEN_NOT_FOUND hint to an older release's join error", () => {
  const text = 'Last error: CoreTokenRecord not found: the token was used already';
  expect(explainCommandError(new Error(text), true)).toBe(text);
});
