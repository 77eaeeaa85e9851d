/** A certificate that browsers reject, from its installation with the command to its reset. The cases run in order. */
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { issueCertificate } from '../support/issued-certificates.js';

const WAIT = { timeout: 60_000, interval: 200 };
const PROBLEM = 'Browsers do not support a key of the type ed25519';

let cluster: DaemonCluster;
let addresses: string[];
let original: string[];

async function presentedAt(address: string): Promise<string> {
  const [host, port] = address.split(':');
  const socket = connect({ host, port: Number(port), rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { fingerprint256 } = socket.getPeerX509Certificate();
  socket.destroy();
  return fingerprint256;
}
const presented = () => Promise.all(addresses.map(presentedAt));

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  addresses = await freeAddresses(3);
  for (const [at, member] of cluster.members.entries())
    member.nextArguments.push('--management-address', addresses[at]);
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  await cluster.settled();
  original = await presented();
}, 180_000);

afterAll(() => cluster.close());

it('the command installs it with a warning, and the doctor reports it once', async () => {
  const member = cluster.member(1);
  const { certificate, privateKey } = issueCertificate({ key: 'ed25519' });
  const file = join(member.stateDir, '..', 'box.pem');
  await writeFile(file, certificate + privateKey);

  const { code, err } = await member.tryControl('certificates', 'set', 'management', file, file);

  expect({ code, err }).toEqual({
    code: 0,
    err: expect.stringContaining(`Warning: ${PROBLEM}`),
  });
  expect(new Set(await presented()).size).toBe(1);
  const { out } = await member.tryControl('doctor', '--format', 'json');
  expect(out.split(PROBLEM)).toHaveLength(2);
  expect(out).toContain('certificates reset management');
});

it.each([
  ['cluster', 'Only the certificate of a server can be reset'],
  ['../cluster', 'No matching additional server'],
])('the reset rejects the name %s', async (name, message) => {
  await expect(cluster.member(1).control('certificates', 'reset', name)).rejects.toThrow(message);
});

it('a member deletes no key pair of a late member only because its own files are missing', async () => {
  const inCertificates = (name) => join(cluster.member(1).stateDir, 'certificates', name);
  for (const name of ['management.crt', 'management.key']) await rm(inCertificates(name));

  await writeFile(inCertificates('.deliveries.json'), JSON.stringify({ management: ['c2'] }));

  await expect.poll(() => existsSync(inCertificates('.deliveries.json')), WAIT).toBe(false);
  expect(await presentedAt(addresses[1])).not.toBe(original[1]);
});

it('the reset needs no quorum, and reaches the members that were offline', async () => {
  const [first, ...others] = cluster.members;
  await Promise.all(others.map((member) => member.kill()));

  expect(await first.control('certificates', 'reset', 'management')).toContain('except on c2, c3');

  expect(await presentedAt(addresses[0])).toBe(original[0]);
  await Promise.all(others.map((member) => member.start()));
  await expect.poll(presented, WAIT).toEqual(original);
  await cluster.settled();
  expect((await first.tryControl('doctor')).out).not.toContain(PROBLEM);
});
