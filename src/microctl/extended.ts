/** `microctl extended`: makes a member broadcast a message through the example application's endpoints. */
import {
  assertAddress,
  parseResponse,
  type ApplicationCommand,
  type CommandCall,
} from '@microcluster/cli';
import { broadcastOverWebSocket } from './broadcast-over-web-socket.js';

const PATH = '/1.0/extended';

/** How the command connects to the member. */
const MODES = ['simple', 'websocket'] as const;

export const extended: ApplicationCommand = {
  usage: 'extended [mode] [address]',
  description: 'Send a message to all other members, and print their responses',
  help:
    'The mode is "simple" (the default) or "websocket", which prints each response as it arrives.\nThe ' +
    'member at the address sends the message. Without an address, the local member does.',
  options: { '--target <name>': 'forward the request to this member, which sends the message' },
  async run(call) {
    const [first, ...others] = call.args;
    const given = MODES.find((mode) => mode === first);
    const [address, excess] = given === undefined ? call.args : others;
    if (excess !== undefined) throw new Error(`Unknown mode "${first}". Use simple or websocket`);
    const { target } = call.options;
    const query = typeof target === 'string' ? { target } : {};
    if (given === 'websocket') {
      await broadcastOverWebSocket(call, PATH, query, address);
      return;
    }
    const response =
      address === undefined
        ? await call.request('POST', PATH, { query })
        : await requestAt(call, address, query);
    const { z } = await import('zod');
    call.terminal.out(`${parseResponse(z.string(), 'the extended request', response)}\n`);
  },
};

async function requestAt(
  { stateDir, timeoutMs, signal }: CommandCall,
  address: string,
  query: Readonly<Record<string, string>>,
): Promise<unknown> {
  assertAddress(address);
  const { Microcluster } = await import('@microcluster/nest/client');
  const client = await new Microcluster(stateDir).remoteClient(address);
  try {
    return await client.request('POST', PATH, { query, timeoutMs, signal });
  } finally {
    await client.close();
  }
}
