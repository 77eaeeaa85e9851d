/** `microctl extended`: has a member ask all others, through the endpoints that the example application adds. */
import {
  assertAddress,
  parseAnswer,
  type ApplicationCommand,
  type CommandCall,
} from '@microcluster/cli';
import { broadcastOverWebSocket } from './broadcast-over-web-socket.js';

const PATH = '/1.0/extended';

/** How the member is asked. */
const TRANSPORTS = ['simple', 'websocket'] as const;

export const extended: ApplicationCommand = {
  usage: 'extended [way] [address]',
  description: 'Have a member ask all others, and print their answers',
  help:
    'The way is "simple", which is the default, or "websocket", which prints each answer as soon as it comes.\n' +
    'With an address, the member there asks; otherwise the local one.',
  options: { '--target <name>': 'the member that asks; the request is passed on to it' },
  async run(call) {
    const [first, ...others] = call.args;
    const given = TRANSPORTS.find((transport) => transport === first);
    const [address, excess] = given === undefined ? call.args : others;
    if (excess !== undefined)
      throw new Error(`There is no way "${first}": say simple or websocket`);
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
    call.terminal.out(`${parseAnswer(z.string(), 'the extended request', response)}\n`);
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
