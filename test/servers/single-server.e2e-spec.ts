/**
 * Opens and closes one server at a time, on two members and a witness. Each test continues from the state of the
 * previous one.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Microcluster, MicroclusterClient } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Members, type Member } from './members.js';

const PLACES = ['web', 'local', 'additional-api', 'metrics-api', 'elsewhere'];

let members: Members;
let first: Member;
let second: Member;
let witness: Member;
let control: Microcluster;

const socketOf = (directory: string, web = '') => join(directory, `${web.split(':')[1]}.socket`);
const at = ({ addresses }: Member, place: string) => addresses[place] ?? '';

beforeAll(async () => {
  members = await Members.prepare(3, PLACES, (addresses, directory) => ({
    'additional-api': addresses['additional-api'],
    more: {
      web: { public: true, serverConfig: { address: addresses['web'] } },
      local: { public: true, serverConfig: { address: socketOf(directory, addresses['web']) } },
      optional: { public: true },
    },
  }));
  [first, second, witness] = [members.member(1), members.member(2), members.member(3)];
  witness.daemon.nextEnvironment['TEST_WITNESS'] = '1';
  await members.form();
  control = new Microcluster(first.daemon.stateDir);
});
afterAll(() => members[Symbol.asyncDispose]());

/** The places at which the member accepts connections. */
async function listening(member: Member): Promise<string[]> {
  const open: string[] = [];
  for (const place of PLACES) {
    const socket =
      place === 'local'
        ? connect(socketOf(members.directory, at(member, 'web')))
        : connect(Number(at(member, place).split(':')[1]), '127.0.0.1');
    await once(socket, 'connect').then(
      () => open.push(place),
      () => undefined,
    );
    socket.destroy();
  }
  return open;
}

async function restart({ daemon }: Member): Promise<void> {
  await daemon.stop();
  await daemon.start();
}

async function serverFindings() {
  const { findings } = await control.diagnose();
  return findings.filter(({ problem }) => problem.includes('server'));
}

it('leaves the other servers as they are, also after a restart', async () => {
  await control.closeServer('additional-api');
  await control.openServer('metrics-api', { address: at(first, 'metrics-api') });
  expect(await listening(first)).toEqual(['web', 'local', 'metrics-api']);
  await restart(first);
  expect(await listening(first)).toEqual(['web', 'local', 'metrics-api']);
});

it('does not report a witness, a private server, or a server without a declared address', async () => {
  await control.closeServer('optional');
  expect(await listening(witness)).toEqual([]);
  expect(await serverFindings()).toEqual([]);
});

it('keeps concurrent changes of different servers', async () => {
  await Promise.all([
    control.openServer('web', { address: at(first, 'elsewhere') }),
    control.closeServer('metrics-api'),
    control.openServer('additional-api'),
  ]);
  expect(await listening(first)).toEqual(['local', 'additional-api', 'elsewhere']);
  expect(await serverFindings()).toEqual([]);
});

it('changes nothing if the request is invalid', async () => {
  await control.openServer('metrics-api', { address: at(first, 'web') });
  const before = await first.daemon.file('daemon.yaml');
  const open = (name: string, address: string) => () => control.openServer(name, { address });
  const client = new MicroclusterClient({ socketPath: first.daemon.socketPath });
  const send = (body: object) => () =>
    client.request('PUT', '/core/1.0/daemon/servers/web', { body });
  for (const [call, message] of [
    [() => control.openServer('unknown'), 'No matching additional listener found for "unknown"'],
    [() => control.closeServer('extend-core-api'), 'No matching additional listener'],
    [() => control.openServer('optional'), 'has no declared address'],
    [() => control.openServer('web'), 'is already in use'],
    [() => client.openServer('web', { target: 'c3' }), 'a witness'],
    [open('optional', at(first, 'additional-api')), 'is already in use'],
    [open('optional', first.daemon.address), 'is already in use'],
    [open('web', ''), 'must not be empty'],
    [send({ address: 'localhost:1' }), 'Invalid ServerConfig'],
  ] as const) {
    await expect(call(), message).rejects.toMatchObject({
      status: 400,
      message: expect.stringContaining(message),
    });
  }
  expect(await first.daemon.file('daemon.yaml')).toBe(before);
});

it('reports the public servers that a PATCH has closed, with commands that reopen them', async () => {
  const servers = { 'metrics-api': { address: at(second, 'metrics-api') } };
  await second.daemon.request('PATCH', '/core/1.0/daemon/config', { servers });
  await restart(second);
  expect(await listening(second)).toEqual(['metrics-api']);
  await expect.poll(serverFindings).toMatchObject([
    { severity: 'warning', member: 'c2', problem: expect.stringContaining('"web" is closed') },
    { severity: 'warning', member: 'c2', problem: expect.stringContaining('"local" is closed') },
  ]);

  for (const { repair } of await serverFindings()) {
    const [, command = ''] = /run: microctl ([^;.]+)/.exec(repair) ?? [];
    await first.daemon.control(...command.split(' '));
  }
  expect(await listening(second)).toEqual(['web', 'local', 'metrics-api']);
  expect(await serverFindings()).toEqual([]);
});

it('moves and closes a server from the command line', async () => {
  await second.daemon.control('cluster', 'open-server', 'web', at(second, 'elsewhere'));
  await second.daemon.control('cluster', 'close-server', 'local');
  expect(await listening(second)).toEqual(['metrics-api', 'elsewhere']);
});
