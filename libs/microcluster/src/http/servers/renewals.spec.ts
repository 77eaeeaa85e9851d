/** Certificates that another program renews while the daemon runs. */
import { mkdir, rename, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Get } from '@nestjs/common';
import { expect, it } from 'vitest';
import { fetchPeerCertificate } from '../../client/fetch-certificate.js';
import { TestApplication } from '../../module/application.fixture.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { PreInit, Server } from '../access/decorators.js';
import { ServerListeners } from './server-listeners.js';

@Server('reports')
@PreInit()
@Controller('reports')
class Reports {
  @Get()
  list() {
    return [];
  }
}

it('an open listener presents a renewed certificate, also through symlinks, but not an invalid key pair', async () => {
  const address = await freeAddress();
  await using application = await TestApplication.start(
    { servers: { reports: { serverConfig: { address } } } },
    { controllers: [Reports] },
  );
  const live = path.join(application.directory, 'live');
  const renew = async (change: Partial<KeyPair> = {}): Promise<string> => {
    const pair = { ...(await generateKeyPair({ commonName: 'reports' })), ...change };
    await mkdir(live, { recursive: true });
    for (const [name, text] of [
      ['fullchain.pem', pair.certificate],
      ['privkey.pem', pair.privateKey],
    ] as const) {
      await writeFile(path.join(live, 'new'), text);
      await rename(path.join(live, 'new'), path.join(live, name));
    }
    await application.app.get(ServerListeners).followRenewals();
    return pair.certificate;
  };
  const certificates = path.join(application.directory, 'certificates');
  await symlink(path.join(live, 'fullchain.pem'), path.join(certificates, 'reports.crt'));
  await symlink(path.join(live, 'privkey.pem'), path.join(certificates, 'reports.key'));

  await renew();
  const renewed = await renew();
  expect(await fetchPeerCertificate(address)).toBe(renewed);
  await renew({ privateKey: 'half-written' });
  expect(await fetchPeerCertificate(address)).toBe(renewed);
});
