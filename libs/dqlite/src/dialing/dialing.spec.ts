import { once } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { connectToAny } from './connect-to-host.js';
import { recipientIn, recipientProtocols } from './recipient.js';
import { Resolver } from './resolver.js';

type LookUp = (host: string) => Promise<string[]>;

const never = new AbortController().signal;
const failure = (code: string) => Object.assign(new Error(code), { code });

describe('Resolver', () => {
  it('looks a name up for each call, and an IP never', async () => {
    const lookUp = vi
      .fn<LookUp>()
      .mockResolvedValueOnce(['10.0.0.1'])
      .mockResolvedValueOnce(['10.0.0.2']);
    const resolver = new Resolver(lookUp);
    expect(await resolver.resolve('n1', never)).toEqual(['10.0.0.1']);
    expect(await resolver.resolve('fe80::1%eth0', never)).toEqual(['fe80::1%eth0']);
    expect(await resolver.resolve('n1', never)).toEqual(['10.0.0.2']);
  });

  it('uses the previous answer if the resolver fails, but not if the name is gone', async () => {
    const lookUp = vi
      .fn<LookUp>()
      .mockResolvedValueOnce(['10.0.0.1'])
      .mockRejectedValueOnce(failure('EAI_AGAIN'))
      .mockRejectedValueOnce(failure('ENOTFOUND'))
      .mockRejectedValueOnce(failure('EAI_AGAIN'));
    const resolver = new Resolver(lookUp);
    await resolver.resolve('n1', never);
    expect(await resolver.resolve('n1', never)).toEqual(['10.0.0.1']);
    await expect(resolver.resolve('n1', never)).rejects.toThrow('ENOTFOUND');
    await expect(resolver.resolve('n1', never)).rejects.toThrow('EAI_AGAIN');
  });

  it('shares a slow lookup, and keeps its answer for the next attempt', async () => {
    const pending: ((ips: string[]) => void)[] = [];
    const resolver = new Resolver(() => new Promise((resolve) => pending.push(resolve)));
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(resolver.resolve('n1', AbortSignal.abort('late'))).rejects.toBe('late');
    }
    expect(pending).toHaveLength(1);

    pending[0]?.(['10.0.0.1']);
    await new Promise(setImmediate);
    expect(await resolver.resolve('n1', never)).toEqual(['10.0.0.1']);
    expect(pending).toHaveLength(2);
  });
});

describe('connectToAny', () => {
  it('passes over IPs that fail or stay silent, and closes a late connection', async () => {
    const attempt = async (ip: string, signal: AbortSignal) => {
      if (ip === 'rejects') throw new Error(ip);
      if (ip === 'late') await once(signal, 'abort');
      return ip;
    };
    const close = vi.fn<(ip: string) => void>();
    const ips = ['rejects', 'late', 'right', 'untried'];
    expect(await connectToAny(ips, never, attempt, close)).toBe('right');
    await new Promise(setImmediate);
    expect(close.mock.calls).toEqual([['late']]);
  });

  it('reports the error of the first IP', async () => {
    const attempt = (ip: string) => Promise.reject(new Error(ip));
    await expect(connectToAny(['a', 'b'], never, attempt, () => undefined)).rejects.toThrow(/^a$/);
  });
});

it.each([
  ['n1:8443', 'n1:8443'],
  ['[fe80::1%eth0]:1', '[fe80::1]:1'],
  [`${'a.'.repeat(126)}a:65535`, `${'a.'.repeat(126)}a:65535`],
  [undefined, undefined],
])('carries recipient %# in valid ALPN names', (address, received) => {
  const protocols = ['http/1.1', ...recipientProtocols(address)];
  expect(protocols.every((protocol) => protocol.length <= 255)).toBe(true);
  expect(recipientIn(protocols)).toBe(received);
});
