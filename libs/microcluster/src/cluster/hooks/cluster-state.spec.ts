/** What `ClusterState` reports to handlers and hooks, before and after the member is bootstrapped. */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import path from 'node:path';
import { Controller, Get } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';
import { ClusterState } from './cluster-state.js';

@Controller('1.0/reports')
class Reports {
  @Get()
  list(): string[] {
    return [];
  }
}

let application: TestApplication;
let state: ClusterState;

beforeAll(async () => {
  application = await TestApplication.start(
    { apiExtensions: ['items'], servers: { reports: { resources: [Reports] } } },
    { controllers: [Reports] },
  );
  state = application.app.get(ClusterState);
});
afterAll(() => application[Symbol.asyncDispose]());

describe('before initialization', () => {
  it('describes the daemon', () => {
    expect(state).toMatchObject({ name: hostname(), address: '', version: '1.2.3' });
    expect(state.additionalServers).toEqual(['reports']);
    expect([state.hasExtension('items'), state.hasExtension('other')]).toEqual([true, false]);
    const { directory } = application;
    expect(state.paths).toEqual({
      root: directory,
      database: path.join(directory, 'database'),
      trustStore: path.join(directory, 'truststore'),
      certificates: path.join(directory, 'certificates'),
      controlSocket: path.join(directory, 'control.socket'),
    });
  });

  it('has no cluster certificate, database or leader', async () => {
    expect(state.databaseStatus).toEqual({ open: false, text: 'Database is not yet initialized' });
    expect(() => state.clusterCertificate).toThrow(
      expect.objectContaining({ code: 'NOT_INITIALISED' }),
    );
    await expect(state.transaction(async () => undefined)).rejects.toMatchObject({
      code: 'NOT_OPEN',
    });
    await expect(state.leaderAddress()).rejects.toMatchObject({ status: 503 });
    expect(state.trustedMembers).toEqual([]);
  });
});

describe('in a cluster of one', () => {
  let address: string;

  beforeAll(async () => {
    address = await application.bootstrap();
  });

  it('describes the member and its certificates', () => {
    expect(state).toMatchObject({ name: 'c1', address });
    expect(new X509Certificate(state.serverCertificate).subjectAltName).toContain('DNS:c1');
    expect(new X509Certificate(state.clusterCertificate).subjectAltName).toContain('DNS:c1');
    expect(state.trustedMembers.map(({ name }) => name)).toEqual(['c1']);
    expect(state.schemaVersions).toMatchObject({ external: 0 });
  });

  it('reads and writes the database', async () => {
    expect(state.databaseStatus).toEqual({ open: true, text: 'Database is online' });
    const rows: unknown = await state.transaction((manager) =>
      manager.query('SELECT name FROM core_cluster_members'),
    );
    expect(rows).toEqual([{ name: 'c1' }]);
    expect(await state.databaseMembers()).toMatchObject([{ address }]);
  });

  it('is the leader, has no peers to call, and rejects an unknown member name', async () => {
    expect(await state.isLeader()).toBe(true);
    expect(await state.askOthers((client) => client.serverInfo())).toEqual([]);
    await expect(state.askMember('c9', (client) => client.serverInfo())).rejects.toMatchObject({
      status: 404,
      message: 'Cluster member "c9" not found',
    });
  });
});
