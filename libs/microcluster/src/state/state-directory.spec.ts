import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmod,
  chown,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { StateDirectory } from './state-directory.js';

let parent: string;
let root: string;
const opened: StateDirectory[] = [];
const open = async (directory = root) => {
  const state = await StateDirectory.open(directory);
  opened.push(state);
  return state;
};
const modeOf = async (file: string) => (await stat(file)).mode & 0o777;
/** Every file under `root` except the lock, as relative paths. */
const filesOf = async () => {
  const entries = await readdir(root, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile() && entry.name !== 'node.lock')
    .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)))
    .toSorted();
};

beforeEach(async () => {
  parent = await mkdtemp(path.join(tmpdir(), 'state-'));
  root = path.join(parent, 'deep', 'state');
});
afterEach(async () => {
  for (const state of opened.splice(0)) await state.close();
  await rm(parent, { recursive: true, force: true });
});

describe('StateDirectory', () => {
  it('creates its subdirectories with the right modes, regardless of the umask', async () => {
    const before = process.umask(0o077);
    try {
      const state = await open();
      expect(await modeOf(state.path)).toBe(0o711);
      expect(await modeOf(state.databasePath)).toBe(0o700);
      expect(await modeOf(state.truststorePath)).toBe(0o700);
      expect(await modeOf(state.certificatesPath)).toBe(0o700);
      expect(state.controlSocketPath).toBe(path.join(root, 'control.socket'));
    } finally {
      process.umask(before);
    }
  });

  it('keeps the mode of an existing directory', async () => {
    await mkdir(root, { recursive: true });
    await chmod(root, 0o750);
    await open();
    expect(await modeOf(root)).toBe(0o750);
  });

  it.each([
    ['recovery_db (1).tar.gz', 'recovery_db.tar.gz'],
    ['recovery_db.tar (2).gz', 'recovery_db.tar.gz'],
    ['recovery_db.tar', 'recovery_db.tar.gz'],
    ['recovery_db.tgz', 'recovery_db.tar.gz'],
    ['patch.global.sql.txt', 'patch.global.sql'],
    ['Patch.global.sql', 'patch.global.sql'],
  ])('fails to open if it contains the misnamed file %s', async (file, name) => {
    await mkdir(root, { recursive: true });
    await writeFile(path.join(root, file), '');
    await expect(open()).rejects.toThrow(
      `The daemon would ignore ${path.join(root, file)} because of its name; rename it to ${name}, or remove it`,
    );
    await rm(path.join(root, file));
    await open();
  });

  it("opens if it contains a recovery's leftover files", async () => {
    await mkdir(root, { recursive: true });
    const left = ['recovery_db.applied.tar.gz', 'recovery_db.made-here', 'patch.global.sql.old'];
    for (const file of left) await writeFile(path.join(root, file), '');
    await expect(open()).resolves.toBeInstanceOf(StateDirectory);
  });

  it('reports a dangling link to a missing disk', async () => {
    await mkdir(root, { recursive: true });
    await symlink('/nowhere/disk', path.join(root, 'database'));
    await expect(open()).rejects.toThrow(
      `${path.join(root, 'database')} cannot be read: it is a link to /nowhere/disk, which does not exist; mount its disk`,
    );
  });

  it('makes its path absolute', async () => {
    const state = await open(path.relative(process.cwd(), root));
    expect(state.path).toBe(root);
  });

  it('rejects a path that is too long for a socket, and reports the excess', async () => {
    const long = path.join(parent, 'x'.repeat(120));
    await expect(open(long)).rejects.toThrow(/bytes too long for a Unix socket/);
    await expect(stat(long)).rejects.toThrow('ENOENT');
  });

  it('can be opened by only one daemon at a time', async () => {
    const first = await open();
    await expect(open()).rejects.toThrow(
      `Another daemon is already running in the state directory ${root}`,
    );
    await first.close();
    await first.close();
    await expect(open()).resolves.toBeDefined();
  });

  it('is unlocked when its daemon is killed', async () => {
    const library = import.meta.resolve('@microcluster/dqlite/internal');
    await mkdir(root, { recursive: true });
    const program = `import { DirectoryLock } from ${JSON.stringify(library)};
      DirectoryLock.acquire(${JSON.stringify(root)});
      console.log('held');
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    try {
      await once(child.stdout, 'data');
      await expect(open()).rejects.toThrow('Another daemon is already running');
    } finally {
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
    await expect(open()).resolves.toBeDefined();
  });
});

describe('an interrupted write', () => {
  it('leaves no temporary file after the directory is reopened', async () => {
    const first = await open();
    await first.close();
    const leftover = '.daemon.yaml.0b0e8f5c-3f0a-4c0e-9d3e-5a1c3f1f2a3b.tmp';
    await writeFile(path.join(root, leftover), '');
    await writeFile(path.join(first.truststorePath, leftover), '');
    await writeFile(path.join(root, '.mine.tmp'), '');
    await open();
    expect(await filesOf()).toEqual(['.mine.tmp']);
  });
});

describe('daemon.yaml', () => {
  const config = {
    name: '1e3',
    address: '[::1]:9001',
    servers: { extra: { address: '127.0.0.1:9100' } },
  };

  it("is absent before initialization, and is written in Go's format", async () => {
    const state = await open();
    expect(await state.readDaemonConfig()).toBeUndefined();
    await state.writeDaemonConfig(config);
    expect(await readFile(state.daemonConfigPath, 'utf8')).toBe(
      'name: "1e3"\naddress: "[::1]:9001"\nservers:\n    extra:\n        address: 127.0.0.1:9100\n',
    );
    expect(await modeOf(state.daemonConfigPath)).toBe(0o644);
    expect(await state.readDaemonConfig()).toEqual(config);
  });

  it('is read with unquoted and empty values', async () => {
    const state = await open();
    await writeFile(state.daemonConfigPath, 'name: 1e3\naddress: ""\nservers: {}\n');
    expect(await state.readDaemonConfig()).toEqual({ name: '1e3', address: '', servers: {} });
  });

  it.each(['name: [', 'just text', 'name: c1\naddress: no host:1\n', 'servers: [1]'])(
    'is rejected with its path if it contains %j',
    async (text) => {
      const state = await open();
      await writeFile(state.daemonConfigPath, text);
      await expect(state.readDaemonConfig()).rejects.toThrow(
        `${state.daemonConfigPath} cannot be read: `,
      );
    },
  );
});

it.skipIf(process.getuid?.() !== 0)(
  "gives the files back to the daemon's account after root has run the daemon",
  async () => {
    const NOBODY = 65_534;
    const state = await open();
    await chown(root, NOBODY, NOBODY);
    const written = [
      path.join(state.databasePath, '0000000000000001-0000000000000001'),
      path.join(state.certificatesPath, 'web.key'),
      path.join(state.truststorePath, '.replace.json'),
    ];
    for (const file of written) await writeFile(file, '');
    const notes = path.join(state.certificatesPath, 'notes.txt');
    await writeFile(notes, '');
    await state.close();
    const subdirectories = [state.databasePath, state.certificatesPath, state.truststorePath];
    for (const location of [...subdirectories, ...written]) {
      expect((await stat(location)).uid, location).toBe(NOBODY);
    }
    expect((await stat(notes)).uid).toBe(0);
  },
);

describe('wipe', () => {
  const foreign = [
    'certificates/notes.txt',
    'db_backup.2026-01-01T000000Z.tar.gz',
    'my-files/a',
    'truststore/README',
  ];
  const own = [
    '.cluster.pair',
    '.server.next',
    '.server.previous',
    'certificates/.deliveries.json',
    'certificates/.extra.pair',
    'certificates/extra.crt',
    'certificates/extra.key',
    'cluster.announced',
    'cluster.ca',
    'cluster.crt',
    'cluster.key',
    'cluster.previous',
    'daemon.yaml',
    'database/info.yaml',
    'exposed-keys.json',
    'backups.mark',
    'initialising.json',
    'management-credentials.json',
    'patch.global.sql',
    'patch.global.sql.applying',
    'recovery_db.tar.gz',
    'server.crt',
    'server.key',
    'truststore/.replace.json',
    `truststore/${'a'.repeat(250)}.yaml`,
    'truststore/c1.yaml',
  ];
  const populate = async () => {
    for (const file of [...foreign, ...own]) {
      await mkdir(path.dirname(path.join(root, file)), { recursive: true });
      await writeFile(path.join(root, file), file);
    }
  };

  it("removes the member's files and no others", async () => {
    const state = await open();
    await populate();
    await state.wipe();
    expect(await filesOf()).toEqual(foreign);
    expect(await modeOf(state.databasePath)).toBe(0o700);
    await expect(open()).rejects.toThrow('Another daemon is already running');
  });

  it("leaves the next daemon's files if it begins after the close", async () => {
    const state = await open();
    await state.close();
    await open();
    await populate();
    const files = await filesOf();
    await expect(state.wipe()).rejects.toMatchObject({ code: 'SHUTTING_DOWN' });
    expect(await filesOf()).toEqual(files);
  });

  it.each([undefined, 'removed.20270101T000000'])(
    'empties a linked database directory and keeps the link (kept as %s)',
    async (keepAs) => {
      const disk = path.join(parent, 'disk');
      await mkdir(path.join(disk, 'lost+found'), { recursive: true });
      await mkdir(root, { recursive: true });
      await symlink(disk, path.join(root, 'database'));
      await writeFile(path.join(disk, 'info.yaml'), 'data');
      const state = await open();

      await state.wipe(keepAs);

      expect(await readdir(disk)).toEqual([
        'lost+found',
        ...(keepAs === undefined ? [] : [keepAs]),
      ]);
      expect((await lstat(state.databasePath)).isSymbolicLink()).toBe(true);
      if (keepAs === undefined) return;
      expect(await readFile(path.join(root, keepAs, 'database/info.yaml'), 'utf8')).toBe('data');
    },
  );

  it('deletes the automatic backups, even if it keeps the other state', async () => {
    const state = await open();
    await mkdir(path.join(root, 'automatic-backups'));
    await writeFile(
      path.join(root, 'automatic-backups/backup-2027-01-01T000000Z-0123abcd.mcb'),
      '',
    );

    await state.wipe('removed.20270101T000000');

    expect((await readdir(root, { recursive: true })).join()).not.toContain('backup');
  });

  it('is completed at the next open after a crash', async () => {
    await (await open()).close();
    await populate();
    await writeFile(path.join(root, '.wipe'), '');
    await mkdir(path.join(root, '.wiped.before'));
    await writeFile(path.join(root, '.wiped.before', 'server.key'), '');
    await open();
    expect(await filesOf()).toEqual(foreign);
  });

  it.skipIf(process.getuid?.() !== 0)(
    'does not prevent startup if a leftover cannot be deleted',
    async () => {
      await (await open()).close();
      const leftover = path.join(root, '.wiped.killed');
      await mkdir(leftover);
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', leftover]);
      try {
        const state = await open();
        expect(state.undeleted).toEqual([leftover]);
        await state.close();
      } finally {
        execFileSync('umount', [leftover]);
      }
      expect((await open()).undeleted).toEqual([]);
      expect(await filesOf()).toEqual([]);
    },
  );

  it.skipIf(process.getuid?.() !== 0).each(['rw', 'ro'])(
    'completes if the certificates directory is a separate mount (%s)',
    async (mode) => {
      const state = await open();
      const mount = (options: string) =>
        execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', state.certificatesPath]);
      mount('size=1m,mode=700');
      try {
        await writeFile(path.join(state.certificatesPath, 'web.key'), 'key');
        if (mode === 'ro') mount('remount,ro');
        await state.wipe('removed.20270101T000000');
        const kept = path.join(root, 'removed.20270101T000000/certificates/web.key');
        expect(await readFile(kept, 'utf8')).toBe('key');
        expect(await readdir(state.certificatesPath)).toEqual(mode === 'ro' ? ['web.key'] : []);
        await state.close();
        await open();
      } finally {
        execFileSync('umount', [state.certificatesPath]);
      }
    },
  );

  it('moves the state to the directory that its journal names', async () => {
    await (await open()).close();
    await populate();
    await writeFile(path.join(root, '.wipe'), 'removed.20270101T000000');
    await open();
    expect(await filesOf()).toEqual(
      [...foreign, ...own.map((file) => `removed.20270101T000000/${file}`)].toSorted(),
    );
  });

  it.each(['../elsewhere', '/tmp/elsewhere', '..', 'database', 'removed.\0', 'removed./a'])(
    'does not run if its journal is corrupt: %j',
    async (corrupt) => {
      await (await open()).close();
      await populate();
      await writeFile(path.join(root, '.wipe'), corrupt);
      await expect(open()).rejects.toMatchObject({
        code: 'STATE_FILE_UNREADABLE',
        message: expect.stringContaining(path.join(root, '.wipe')),
      });
      expect(await filesOf()).toEqual([...foreign, ...own, '.wipe'].toSorted());
    },
  );

  it('does not affect files that are written afterwards', async () => {
    const state = await open();
    await populate();
    await state.wipe();
    await state.writeDaemonConfig({ name: 'c1', address: '', servers: {} });
    await state.close();
    const again = await open();
    expect((await again.readDaemonConfig())?.name).toBe('c1');
  });
});
