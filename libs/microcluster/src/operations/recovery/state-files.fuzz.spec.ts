/** Corrupts the files that a member reads at startup or during a recovery, as a disk fault or a manual edit would. */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { casesOf } from '../../../../dqlite/test/fuzz/cases.fixture.js';
import { mutated } from '../../../../dqlite/test/fuzz/mutated.fixture.js';
import { initializationJournal } from '../../cluster/join/initialization-journal.js';
import { engineFile } from '../../database/engine/recorded-engine.js';
import type { MicroclusterErrorCode } from '../../errors/catalog.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import { readDaemonConfigFile } from '../../state/daemon-config.js';
import { finishReplacement, readTrustFiles } from '../../state/trust/trust-files.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { formatTrustFile } from '../../state/trust/trusted-member.js';
import { finishWipe } from '../../state/wipe.js';
import { textBackup } from '../backup/legacy/text-backup.fixture.js';
import { readTextBackup } from '../backup/legacy/text-backup.js';
import { packDatabase, unpackDatabase } from './archives.js';
import { formatMembers, parseMembers } from './member-records.js';
import { readOfflineMembers } from './offline-members.js';
import { recoveryJournal } from './plan.js';

const pair = await generateKeyPair({ commonName: 'c1' });
const keyText = pair.privateKey.split('\n')[1] ?? '';
const members = [
  { id: 3_297_041_220_608_546_238n, address: '127.0.0.1:1', role: 'voter', name: 'c1' },
  { id: 2n, address: '[::1]:2', role: 'spare', name: 'c2' },
] as const;
const trusted = { name: 'c1', address: '127.0.0.1:1', certificate: pair.certificate };

/** Tokens that are significant in YAML and JSON. */
const WORDS = [
  '- ',
  '? ',
  '&a ',
  '*a',
  '!!binary ',
  '<<: ',
  '|\n',
  '---\n',
  '%YAML 9\n',
  '../',
  '#',
];

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'damaged-'));
  for (const part of ['database', 'truststore']) await mkdir(path.join(root, part));
});
afterEach(() => rm(root, { recursive: true, force: true }));

/** The contents of every file under the directory. */
async function contentOf(directory: string): Promise<Record<string, string>> {
  const found = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = found.filter((entry) => entry.isFile());
  const read = files.map(async ({ parentPath, name }) => {
    const file = path.join(parentPath, name);
    return [path.relative(directory, file), await readFile(file, 'latin1')] as const;
  });
  return Object.fromEntries(await Promise.all(read));
}

/** Expects a one-line framework error that names the file and does not leak the key. */
function expectSafeError(error: unknown, what: string, ...codes: MicroclusterErrorCode[]): void {
  if (!isMicroclusterError(error, ...codes)) throw error;
  expect(error.message).toContain(what);
  expect(error.message).not.toContain('\n');
  expect(error.message.length).toBeLessThan(2_000);
  expect(error.message).not.toContain(keyText);
}

/**
 * Corrupts a file and reads it.
 *
 * @param read must resolve, or reject with an error that names the file
 */
async function survives(
  name: string,
  original: string,
  read: () => Promise<unknown>,
  ...codes: MicroclusterErrorCode[]
): Promise<void> {
  const file = path.join(root, name);
  await fc.assert(
    fc.property(mutated([original], WORDS), async (bytes) => {
      await writeFile(file, bytes);
      const before = await contentOf(root);
      try {
        await read();
      } catch (error) {
        expectSafeError(error, name.split('/').at(-1) ?? name, ...codes);
      }
      expect(await contentOf(root)).toEqual(before);
    }),
    casesOf(0.5),
  );
}

describe('a corrupt file is named in the error and is never overwritten', () => {
  it('daemon.yaml', async () => {
    const text =
      'name: c1\naddress: 127.0.0.1:1\nservers:\n    web:\n        address: "[::1]:9000"\nfailure-domain: "7"\n';
    const file = path.join(root, 'daemon.yaml');
    await survives('daemon.yaml', text, () => readDaemonConfigFile(file), 'STATE_FILE_UNREADABLE');
  });

  it('recovering.json', async () => {
    await recoveryJournal.begin(root, { kind: 'rewrite', self: 2n, members });
    const text = await readFile(path.join(root, 'recovering.json'), 'utf8');
    const read = async () => {
      const plan = await recoveryJournal.pending(root);
      if (plan === undefined) throw new Error('the plan is missing');
      // The member that runs the plan must be listed in it.
      expect(plan.members.map(({ id }) => id)).toContain(plan.self);
    };
    await survives('recovering.json', text, read, 'STATE_FILE_UNREADABLE');
  });

  it('database/cluster.yaml in a recovery', async () => {
    await writeFile(path.join(root, 'truststore', 'c1.yaml'), formatTrustFile(trusted));
    const text = '- ID: 3297041220608546238\n  Address: 127.0.0.1:1\n  Role: 0\n';
    const read = () => readOfflineMembers(root);
    await survives('database/cluster.yaml', text, read, 'STATE_FILE_UNREADABLE', 'BAD_REQUEST');
  });

  it('a trust store file in a recovery', async () => {
    const text = '- ID: 3297041220608546238\n  Address: 127.0.0.1:1\n  Role: 0\n';
    await writeFile(path.join(root, 'database', 'cluster.yaml'), text);
    const read = () => readOfflineMembers(root);
    await survives('truststore/c1.yaml', formatTrustFile(trusted), read, 'STATE_FILE_UNREADABLE');
  });

  it('database/engine', async () => {
    const read = () => engineFile.read(path.join(root, 'database'));
    await survives('database/engine', 'dqlite\n', read, 'STATE_FILE_UNREADABLE');
  });

  it.each(['crt', 'key'] as const)('server.%s', async (kind) => {
    await writeFile(path.join(root, 'server.crt'), pair.certificate);
    await writeFile(path.join(root, 'server.key'), pair.privateKey);
    const text = kind === 'crt' ? pair.certificate : pair.privateKey;
    await survives(`server.${kind}`, text, () => loadKeyPair(root, 'server'), 'INVALID_KEY_PAIR');
  });

  it('.wipe', async () => {
    // Each run uses a new state directory, because a mutation that is still a valid name performs the wipe.
    const original = 'removed.20270101T000000';
    await fc.assert(
      fc.property(mutated([original], WORDS), async (bytes) => {
        const state = await mkdtemp(path.join(root, 'state-'));
        await writeFile(path.join(state, 'daemon.yaml'), 'precious');
        await writeFile(path.join(state, '.wipe'), bytes);
        try {
          await finishWipe(state);
        } catch (error) {
          expectSafeError(error, path.join(state, '.wipe'), 'STATE_FILE_UNREADABLE');
          expect(await contentOf(state)).toMatchObject({ 'daemon.yaml': 'precious' });
          return;
        }
        // The state stays inside the state directory. It is deleted only if the journal is empty.
        const kept = Object.values(await contentOf(state));
        expect(kept).toEqual(bytes.length === 0 ? [] : ['precious']);
      }),
      casesOf(0.2),
    );
  });
});

describe('a corrupt file', () => {
  it('in the trust store is reported, and the store keeps its last valid entry', async () => {
    const directory = path.join(root, 'truststore');
    const file = path.join(directory, 'c1.yaml');
    await writeFile(file, formatTrustFile(trusted));
    const store = await TrustStore.open(directory);
    try {
      await fc.assert(
        fc.property(mutated([formatTrustFile(trusted)], WORDS), async (bytes) => {
          await writeFile(file, bytes);
          await store.reload();
          expect(store.list()).toHaveLength(1);
          const { entries, invalidFiles } = await readTrustFiles(directory);
          expect([...entries.keys(), ...invalidFiles.keys()]).toEqual(['c1.yaml']);
          expect(await readFile(file)).toEqual(bytes);
        }),
      );
    } finally {
      await store.close();
    }
  });

  it("as the trust store's journal never causes a write outside the trust store", async () => {
    const list = JSON.stringify([trusted, { ...trusted, name: 'c2', address: '127.0.0.1:2' }]);
    await fc.assert(
      fc.property(mutated([list], [...WORDS, '"name":"../c9"']), async (bytes) => {
        const around = await mkdtemp(path.join(root, 'around-'));
        const directory = path.join(around, 'truststore');
        await mkdir(directory);
        await writeFile(path.join(directory, '.replace.json'), bytes);
        const error = await finishReplacement(directory);
        const { entries, invalidFiles } = await readTrustFiles(directory);
        expect(invalidFiles.size).toBe(0);
        expect(error === undefined || entries.size === 0).toBe(true);
        const files = Object.keys(await contentOf(around)).toSorted();
        expect(files).toEqual([...entries.keys()].map((file) => path.join('truststore', file)));
      }),
      casesOf(0.2),
    );
  });

  it('as the initialization journal still marks an interrupted initialization', async () => {
    const note = JSON.stringify({
      operation: 'bootstrap',
      name: 'c1',
      asked: { addresses: ['127.0.0.1:1'], certificate: pair.certificate },
    });
    await survives('initialising.json', note, async () => {
      expect(await initializationJournal.pending(root)).toMatchObject({ name: expect.any(String) });
    });
  });

  it("as a recovery's member list is rejected with a one-line error", async () => {
    await fc.assert(
      fc.property(mutated([formatMembers(members)], WORDS), (bytes) => {
        try {
          const read = parseMembers(bytes.toString('utf8'), 'recovery.yaml');
          expect(read.every(({ id }) => typeof id === 'bigint')).toBe(true);
        } catch (error) {
          expectSafeError(error, 'recovery.yaml', 'BAD_REQUEST');
        }
      }),
    );
  });
});

describe('a corrupt archive', () => {
  it('from a recovery leaves no unpacked files behind', async () => {
    const database = path.join(root, 'database');
    await writeFile(path.join(database, 'cluster.yaml'), 'a');
    await writeFile(path.join(database, 'recovery.yaml'), 'b');
    await writeFile(path.join(database, 'metadata1'), 'c'.repeat(500));
    const file = path.join(root, 'recovery_db.tar.gz');
    await packDatabase(database, file);
    const original = await readFile(file);
    const target = path.join(root, 'recovery_db');
    await fc.assert(
      fc.property(mutated([original]), async (bytes) => {
        await writeFile(file, bytes);
        try {
          await unpackDatabase(file, target);
          expect(Object.keys(await contentOf(target)).toSorted()).toEqual([
            'cluster.yaml',
            'metadata1',
            'recovery.yaml',
          ]);
        } catch (error) {
          expectSafeError(error, file, 'STATE_FILE_UNREADABLE');
          expect(await readdir(root)).not.toContain('recovery_db');
        }
      }),
      casesOf(0.5),
    );
  });

  it('from a version 1 backup is rejected with a one-line error', async () => {
    const header = {
      created: '2027-01-01T00:00:00Z',
      application: '1.0.0',
      member: 'c1',
      schema: { internal: 6, external: 2 },
    };
    const original = textBackup(header, []);
    const quotedInTheError = gzipSync('{"format":a\n');
    await fc.assert(
      fc.property(mutated([original]), async (bytes) => {
        try {
          const { records } = await readTextBackup(Readable.from([bytes]), 'The backup');
          for await (const _record of records);
        } catch (error) {
          expectSafeError(error, 'The backup', 'BAD_REQUEST');
        }
      }),
      { examples: [[quotedInTheError]] },
    );
  });
});
