import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { connect } from 'node:net';
import { Injectable } from '@nestjs/common';
import { expect, it } from 'vitest';
import { ManagementServer } from '../http/servers/management-server.js';
import {
  CliCommand,
  CliGroup,
  ManagementRoute,
  type ManagementRequest,
} from '../extension-api/decorators.js';
import { TestApplication } from './application.fixture.js';
import { MicroclusterModule } from './microcluster.module.js';

const library = { imports: [MicroclusterModule.forManagement({ address: '127.0.0.1:0' })] };

it("opens no listener and writes no file if the operator turns off a library's address", async () => {
  await using started = await TestApplication.start({ management: { address: 'off' } }, library);
  expect(started.app.get(ManagementServer)).toMatchObject({ isEnabled: false, url: undefined });
  expect((await readdir(started.directory)).join()).not.toContain('management');
});

it('serves before initialization, and trusts no client on loopback', async () => {
  const management = { address: 'http://127.0.0.1:0' };
  await using started = await TestApplication.start({ management }, library);
  const { url, fingerprint } = started.app.get(ManagementServer);
  expect(fingerprint).toBeUndefined();
  expect((await fetch(`${url}core/1.0/livez`)).status).toBe(200);
  expect((await fetch(`${url}core/control/tokens`)).status).toBe(401);

  const taken = { management: { address: url ?? '' } };
  await expect(TestApplication.start(taken)).rejects.toThrow('--management-address');
});

it('leaves no request running when a client that pipelines requests disconnects', async () => {
  const signals: AbortSignal[] = [];
  @Injectable()
  class Waiting {
    @ManagementRoute('GET', 'wait', { scope: 'public', needsDatabase: false })
    async wait({ signal }: ManagementRequest): Promise<void> {
      signals.push(signal);
      if (signals.length > 1) await once(signal, 'abort');
    }
  }
  const management = { address: 'http://127.0.0.1:0' };
  await using started = await TestApplication.start({ management }, { providers: [Waiting] });
  const { hostname, port } = new URL(started.app.get(ManagementServer).url ?? '');
  const client = connect(Number(port), hostname).resume();
  client.write('GET /core/features/wait HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(4));
  await expect.poll(() => signals.length).toBeGreaterThan(1);
  client.destroy();
  await expect.poll(() => signals.slice(1).some(({ aborted }) => aborted)).toBe(true);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
});

@Injectable()
class Route {
  @ManagementRoute('GET', 'volumes', { scope: 'volumes:read' })
  list(): void {}
}

@Injectable()
@CliGroup('volumes', 'Manage volumes')
class Command {
  @CliCommand('list', { description: 'List', scope: 'viewer' })
  list(): void {}
}

it.each([Route, Command])('fails to start if a $name has an undeclared scope', async (provider) => {
  await expect(TestApplication.start({}, { providers: [provider] })).rejects.toThrow(
    /volumes.*requires the scope .* which is not declared/,
  );
});
