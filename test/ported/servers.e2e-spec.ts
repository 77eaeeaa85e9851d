import { DataSource } from 'typeorm';
import { expect, it } from 'vitest';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from './servers.fixture.js';

it.skipIf(!SERVERS_ARE_INSTALLED).concurrent.each(['postgres', 'mysql', 'mariadb'] as const)(
  'starts %s with a character set that folds non-ASCII letters',
  async (type) => {
    await using server = await DatabaseServer.start(type);
    const source = await new DataSource({ type, url: await server.createDatabase() }).initialize();
    const rows = await source.query(`SELECT lower('É') AS e`).finally(() => source.destroy());
    expect(rows).toEqual([{ e: 'é' }]);
  },
);
