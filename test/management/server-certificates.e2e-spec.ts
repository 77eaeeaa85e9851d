/** The upload of a certificate for the console and the public servers, and the names that it admits. */
import { ManagementServer } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/dist/state/certificates/generate.js';
import { datedIssuer } from '../../libs/microcluster/src/cluster/certificates/certificate.fixture.js';
import { issueCertificate } from '../support/issued-certificates.js';
import { ManagedApplication, ManagementClient } from './support.js';

const PATH = '/core/1.0/server-certificates';
const NAMES = { commonName: 'Dns.Home.arpa', alternatives: ['*.lab.internal', '127.0.0.1'] };

let cluster: TestCluster;
let client: ManagementClient;

beforeAll(async () => {
  cluster = await TestCluster.create(ManagedApplication, { members: 2 });
  client = await ManagementClient.of(cluster.member(1).app);
});

afterAll(async () => {
  client.close();
  await cluster.close();
});

const uploadOf = ({ certificate, privateKey }, servers) => ({
  servers,
  files: [certificate, privateKey].map((text) => ({ name: 'file', content: btoa(text) })),
});
const install = (pair, servers = ['management', 'web']) =>
  client.local('PUT', PATH, uploadOf(pair, servers));

it('changes nothing for a wrong key, an expired certificate or another server', async () => {
  const before = await client.local('GET', PATH);
  const [valid, other] = [await generateKeyPair(NAMES), await generateKeyPair(NAMES)];
  const expired = await generateKeyPair({
    ...NAMES,
    validDays: 1,
    now: new Date(Date.now() - 9 * 86_400_000),
  });

  await expect(install({ ...valid, privateKey: other.privateKey })).rejects.toThrow(
    'does not belong',
  );
  await expect(install(expired)).rejects.toThrow(/The certificate .*Dns.Home.arpa.* expired at/);
  const { key, issue } = datedIssuer();
  const chain =
    issue('dns', 'Lower CA') + issue('Lower CA', 'Upper CA') + issue('Upper CA', 'Root', -20);
  await expect(install({ certificate: chain, privateKey: key })).rejects.toThrow(
    /the intermediate certificate .*Upper CA.* expired on/,
  );
  await expect(install(valid, ['web', 'cluster'])).rejects.toThrow('is not a server with TLS');

  expect(before).toMatchObject([{ server: 'management', issuer: null }, { server: 'web' }]);
  expect(await client.local('GET', PATH)).toEqual(before);
});

it('rejects a certificate that would lock browsers out of the console', async () => {
  const before = await client.local('GET', PATH);

  await expect(install(issueCertificate({ key: 'ed25519' }))).rejects.toThrow(
    'Browsers do not support a key of the type ed25519; request a certificate for a P-256, P-384 or RSA key',
  );

  expect(await client.local('GET', PATH)).toEqual(before);
});

it("only warns about such a certificate for a script's public server, and about a missing issuer", async () => {
  const pair = issueCertificate({ key: 'ed25519' });
  const asUser = await cluster.member(1).inject({
    actor: { scopes: ['admin'] },
    method: 'PUT',
    url: PATH,
    payload: uploadOf(pair, ['web']),
  });

  expect(asUser.statusCode).toBe(400);
  expect((await install({ ...pair, certificate: pair.leaf }, ['web'])).warnings).toEqual([
    expect.stringContaining('ed25519'),
    expect.stringContaining('The certificate of the issuer "Issuer" is missing'),
  ]);
  expect(await install(issueCertificate(), ['web'])).not.toHaveProperty('warnings');
});

it('tells a browser how to use a name that the server does not know', async () => {
  const headers = { host: 'dns.home.arpa', accept: 'text/html' };

  expect(await client.call('/', { headers })).toMatchObject({
    status: 421,
    headers: { 'content-type': 'text/plain; charset=utf-8' },
    text: expect.stringContaining('install a certificate for it'),
  });
});

it('installs a certificate on all members, which accept its names even after a restart', async () => {
  const pair = await generateKeyPair(NAMES);

  const { fingerprint, names } = await install(pair);
  await cluster.stop(2);
  await cluster.start(2);

  const { app } = cluster.member(2);
  const second = await ManagementClient.of(app, pair.certificate);
  onTestFinished(() => second.close());
  const hosts = [
    'dns.home.arpa:8444',
    'a.lab.internal',
    'lab.internal',
    'a.b.lab.internal',
    'home.arpa',
  ];
  const responses = await Promise.all(hosts.map((host) => second.call('/', { headers: { host } })));
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 421, 421, 421]);
  expect(names).toEqual(expect.arrayContaining(['*.lab.internal', '127.0.0.1']));
  expect(app.get(ManagementServer).fingerprint).toBe(fingerprint);
  expect(await second.local('GET', PATH)).toMatchObject([{ fingerprint }, { fingerprint }]);
});
