import { execFileSync } from 'node:child_process';
import { cp, mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import path from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { SetupCode } from '../auth/setup/setup-code.js';
import { generateKeyPair } from '../state/certificates/generate.js';
import { writeKeyPair } from '../state/certificates/key-pair-files.js';
import { readIfPresent } from '../state/file-presence.js';
import * as machine from '../state/machine-identity.js';
import { TestApplication } from './application.fixture.js';

// Test files share their modules, so vi.mock() would come too late.
const readMachineIdentity = vi.spyOn(machine, 'readMachineIdentity');
afterAll(() => readMachineIdentity.mockRestore());

const RECORD = 'key-origin.json';
const KEYS = ['server.key', 'management.key', 'certificates/web.key'];
const SECRETS = [...KEYS, 'setup-code'];

const scratch = await mkdtemp(path.join(tmpdir(), 'image-'));
const image = path.join(scratch, 'image');
let copies = 0;

async function start(stateDir: string): Promise<TestApplication> {
  const serverConfig = { address: await freeAddress() };
  const started = await TestApplication.start({
    stateDir,
    management: { address: '127.0.0.1:0', users: true, setup: true },
    servers: { web: { public: true, preInit: true, dedicatedCertificate: true, serverConfig } },
  });
  await started.app.get(SetupCode).link('');
  return started;
}

async function copyOf(original: string): Promise<string> {
  const copy = path.join(scratch, String(++copies));
  await cp(original, copy, { recursive: true });
  return copy;
}

const contentsOf = (directory: string, files = SECRETS) =>
  Promise.all(files.map((file) => readIfPresent(path.join(directory, file))));

/** The files that a start leaves as they are. */
async function keptByStart(directory: string, files = SECRETS): Promise<string[]> {
  const before = await contentsOf(directory, files);
  await (await start(directory)).app.close();
  const after = await contentsOf(directory, files);
  return files.filter((_, index) => before[index] === after[index]);
}

/** A machine that has started once. */
async function installed(...cards: string[]): Promise<string> {
  const directory = await copyOf(image);
  moveTo(...cards);
  await keptByStart(directory);
  return directory;
}

/** The next start finds these network cards, and the same files, as a copy of the disk's blocks does. */
function moveTo(...cards: string[]): void {
  readMachineIdentity.mockResolvedValueOnce({ cards, disks: [], inode: '1' });
}

/** Bootstraps a cluster under the host name, which the generated certificate already contains. */
async function bootstrap({ app }: TestApplication): Promise<void> {
  const payload = { bootstrap: true, name: hostname(), address: await freeAddress() };
  const response = await app.inject({ method: 'POST', url: '/core/control', payload });
  expect(response.statusCode).toBe(200);
}

beforeAll(async () => {
  await (await start(image)).app.close();
});
afterAll(() => rm(scratch, { recursive: true, force: true }));

describe('a copy of an uninitialized machine', () => {
  it('gets new secrets at its first start, and keeps them at the next', async () => {
    const copy = await copyOf(image);
    await writeFile(path.join(copy, '.management.previous'), '[]');
    await writeFile(path.join(copy, 'formation.json'), `{"machine":"${crypto.randomUUID()}"}`);

    expect(await keptByStart(copy, [...SECRETS, '.management.previous', 'formation.json'])).toEqual(
      [],
    );
    expect(await keptByStart(copy)).toEqual(SECRETS);
  });

  it.each<[string, (copy: string) => Promise<void>]>([
    ['an earlier release has made the image', (copy) => rm(path.join(copy, RECORD))],
    ['the record is corrupt', (copy) => writeFile(path.join(copy, RECORD), '{')],
    ['a crash has interrupted the replacement', (copy) => rm(path.join(copy, 'server.key'))],
    ['a bootstrap was interrupted', (copy) => writeFile(path.join(copy, 'initialising.json'), '')],
  ])('gets new secrets if %s', async (_case, change) => {
    const copy = await copyOf(image);
    await change(copy);
    expect(await keptByStart(copy)).toEqual([]);
  });

  it.each([[['a']], [[]]])(
    'is detected by its card, if the original had %j',
    async (cards: string[]) => {
      const directory = await installed(...cards);
      moveTo();
      expect(await keptByStart(directory)).toEqual(SECRETS);
      moveTo('b');
      expect(await keptByStart(directory)).toEqual([]);
    },
  );

  it('is detected by one card, if all copies share the other, but not by an added card', async () => {
    const directory = await installed('shared', 'a');
    moveTo('shared', 'a', 'added');
    expect(await keptByStart(directory)).toEqual(SECRETS);
    moveTo('shared', 'b', 'added');
    expect(await keptByStart(directory)).toEqual([]);
  });

  it("keeps the operator's files, and the promises of a formation", async () => {
    const copy = await copyOf(image);
    for (const name of ['management', 'certificates/web']) {
      const files = ['-keyout', `${name}.key`, '-out', `${name}.crt`];
      const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=web';
      execFileSync('openssl', [...request.split(' '), ...files], { cwd: copy, stdio: 'ignore' });
    }
    await rename(path.join(copy, 'server.key'), `${copy}.key`);
    await symlink(`${copy}.key`, path.join(copy, 'server.key'));
    await writeKeyPair(copy, 'cluster', await generateKeyPair());
    const record = { machine: crypto.randomUUID(), promisedTo: crypto.randomUUID() };
    await writeFile(path.join(copy, 'formation.json'), JSON.stringify(record));

    const files = [...KEYS, 'cluster.key', 'formation.json'];
    expect(await keptByStart(copy, files)).toEqual(files);
  });

  it('keeps the CA file next to a generated key', async () => {
    const copy = await copyOf(image);
    await cp(path.join(copy, 'management.crt'), path.join(copy, 'server.ca'));
    expect(await keptByStart(copy, ['server.key', 'server.ca'])).toEqual(['server.ca']);
  });
});

it("keeps another daemon's key that the operator has put into a new directory", async () => {
  const directory = path.join(scratch, 'new');
  await mkdir(directory);
  await writeKeyPair(directory, 'server', await generateKeyPair());
  expect(await keptByStart(directory, ['server.key'])).toEqual(['server.key']);
});

it.each([
  ['is the same', ['a'], true],
  ['has no identity', [], false],
])(
  'a bootstrap keeps the member key only on a recognized machine: one that %s',
  async (_case, cards, isKept) => {
    const directory = await installed(...cards);
    const [before] = await contentsOf(directory);
    moveTo(...cards);
    await using started = await start(directory);
    expect((await contentsOf(directory))[0]).toBe(before);

    await bootstrap(started);

    expect((await contentsOf(directory))[0] === before).toBe(isKept);
  },
);

describe('a copy of a member', () => {
  let member: string;

  beforeAll(async () => {
    member = await copyOf(image);
    await using started = await start(member);
    await bootstrap(started);
  });

  it.each([
    [[]],
    [[RECORD]],
    [['daemon.yaml']],
    [['database']],
    [['database', 'truststore']],
    [['database', 'daemon.yaml']],
    [['database/engine', 'truststore', 'daemon.yaml']],
  ])('keeps its keys, also without %j', async (lost: string[]) => {
    const copy = await copyOf(member);
    for (const file of lost) await rm(path.join(copy, file), { recursive: true });

    await keptByStart(copy).catch(() => 'An incomplete member does not start');

    expect(await contentsOf(copy, KEYS)).toEqual(await contentsOf(member, KEYS));
  });
});
