import { once } from 'node:events';
import { UnauthorizedException } from '@nestjs/common';
import { assert, expect, it, onTestFinished, vi } from 'vitest';
import { ApplicationUsers, type Authenticator } from './application-users.js';

const USER = { name: 'tester', scopes: ['viewer', 'sql'] };

function authenticate(authenticators: Authenticator[], error = vi.fn<() => void>()) {
  const closed = new AbortController();
  onTestFinished(() => closed.abort());
  const users = new ApplicationUsers({
    authenticators: () => authenticators,
    publicUrl: undefined,
    logger: { error },
    timeoutMs: 20,
    recheckMs: 1,
  });
  const query = new URLSearchParams();
  return users.authenticate({
    method: 'GET',
    path: '/',
    query,
    headers: {},
    source: '',
    scope: 'status',
    closed: closed.signal,
  });
}

it('uses the first user, and only its name and scopes', async () => {
  const found = await authenticate([
    async () => undefined,
    async () => ({ ...USER, kind: 'local', id: 'x' }),
  ]);
  expect(found?.actor).toEqual({ ...USER, kind: 'application' });
});

it('treats UnauthorizedException as no user', async () => {
  expect(await authenticate([() => Promise.reject(new UnauthorizedException())])).toBeUndefined();
});

it.each<[string, Authenticator]>([
  ['throws', () => Promise.reject(new Error('secret'))],
  ['never returns', () => new Promise(() => undefined)],
  ['returns true', async () => true],
  ['returns its scopes as a string', async () => ({ name: 'tester', scopes: 'not-admin' })],
])('rejects the request and logs the cause if an authenticator %s', async (_, broken) => {
  const error = vi.fn<() => void>();
  await expect(authenticate([broken, async () => USER], error)).rejects.toMatchObject({
    code: 'AUTHENTICATOR_FAILED',
  });
  expect(error).toHaveBeenCalledOnce();
});

it.each([undefined, { ...USER, scopes: ['viewer'] }, { ...USER, name: 'other' }])(
  'ends a long request when the user becomes %j',
  async (later) => {
    const answers = [USER, USER, USER, later, USER];
    const found = await authenticate([async () => answers.shift()]);
    assert(found);
    await once(found.ended, 'abort');
    expect(answers).toEqual([USER]);
  },
);
