import { expect, it } from 'vitest';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { ANONYMOUS_ACTOR, LOCAL_ACTOR } from '../access/actor.js';
import { RequestAudit, type AuditedRoute, type RequestResult } from './request-audit.js';

const REMOVE = { method: 'DELETE', path: '/members/{name}' };
const OK = { status: 200 };

function entryOf(route: AuditedRoute, result: RequestResult = OK) {
  return new RequestAudit(route, { name: 'n2' }).entry(LOCAL_ACTOR, 'here', result);
}

it('records changes and named reads, and nothing else', () => {
  expect(entryOf(REMOVE)).toMatchObject({ action: 'DELETE /members/{name}', target: 'n2' });
  expect(entryOf({ ...REMOVE, audit: false })).toBeUndefined();
  expect(entryOf({ method: 'GET', path: '/backup' })).toBeUndefined();
  expect(entryOf({ method: 'GET', path: '/backup', audit: 'backup' })?.action).toBe('backup');
  expect(new RequestAudit(REMOVE, {}).entry(ANONYMOUS_ACTOR, 'here', OK)).toBeUndefined();
});

const timeout = new DOMException('secret', 'TimeoutError');

it.each<[RequestResult, string]>([
  [OK, 'succeeded'],
  [{ status: 503 }, 'failed'],
  [
    { error: new MicroclusterError('SCOPE_MISSING', { scope: 'sql' }), handler: 'not-run' },
    'denied',
  ],
  [{ error: new Error('near "secret": syntax error'), handler: 'failed' }, 'failed'],
  [{ error: new Error('secret'), handler: 'aborted' }, 'unknown'],
  [{ error: new MicroclusterError('REPAIR_NOT_OFFERED', {}), handler: 'aborted' }, 'failed'],
  [
    { error: new MicroclusterError('UNAUTHENTICATED', { reason: '' }), handler: 'aborted' },
    'unknown',
  ],
  [{ error: timeout, handler: 'failed' }, 'unknown'],
  [{ error: timeout, handler: 'not-run' }, 'failed'],
])('maps %j to the outcome %s, without the message', (result, outcome) => {
  const entry = entryOf(REMOVE, result);
  expect(entry?.outcome).toBe(outcome);
  expect(JSON.stringify(entry)).not.toContain('secret');
});
