import { describe, expect, it } from 'vitest';
import type { CommandCall } from '@microcluster/cli';
import { extended } from './extended.js';

const responses = 'cluster member at address "A" received message "M"\nand another';

async function run(args: readonly string[], options: CommandCall['options'] = {}) {
  const requests: unknown[] = [];
  let printed = '';
  const call: CommandCall = {
    args,
    options,
    stateDir: '/nowhere',
    timeoutMs: 0,
    verbose: false,
    signal: new AbortController().signal,
    terminal: {
      isInteractive: false,
      out: (text) => {
        printed += text;
      },
      err: () => undefined,
      readInput: async () => '',
      ask: async () => '',
      edit: async (text) => text,
    },
    request: async (...request) => {
      requests.push(request);
      return responses;
    },
  };

  await extended.run(call);
  return { requests, printed };
}

describe('extended', () => {
  it.each([[[]], [['simple']]])(
    'prints the responses of the other members, given %j',
    async (args) => {
      const { requests, printed } = await run(args);
      expect(requests).toEqual([['POST', '/1.0/extended', { query: {} }]]);
      expect(printed).toBe(`${responses}\n`);
    },
  );

  it('passes --target to the daemon', async () => {
    const { requests } = await run(['simple'], { target: 'c2' });
    expect(requests).toEqual([['POST', '/1.0/extended', { query: { target: 'c2' } }]]);
  });

  it.each([
    [['simpel', '127.0.0.1:1'], 'Unknown mode "simpel". Use simple or websocket'],
    [['simple', 'c2'], 'Received invalid address "c2"'],
    [['websocket', 'c2'], 'Received invalid address "c2"'],
  ])('rejects %j', async (args, message) => {
    await expect(run(args)).rejects.toThrow(message);
  });
});
