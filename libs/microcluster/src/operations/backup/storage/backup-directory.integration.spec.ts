/** Checks directories behind the mounts that systemd's sandbox makes. Each case has a mount namespace of its own. */
import { execFile, spawnSync } from 'node:child_process';
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;
const BUILT = new URL(
  '../../../../dist/operations/backup/storage/backup-directory.js',
  import.meta.url,
);
const PROGRAM = `
  const { prepareBackupDirectory } = await import('${BUILT.href}');
  process.setuid(54321);
  await prepareBackupDirectory(process.argv[1], process.env.STATE).then(() => 'ok', String).then(console.log);`;
const SYSTEMD = 'export INVOCATION_ID=1';
const READ_ONLY = 'mount --bind -o ro disk disk';
const TMPFS = 'mount -t tmpfs tmpfs disk';
const PRIVATE_TMP = `mkdir -p systemd-private-0-notes.service-a/tmp; mount --bind systemd-*/tmp disk; chmod 777 disk`;

describe.runIf(canMount)('a backup directory', () => {
  it.each([
    ['is created', '', 'disk/a/b', /^ok/],
    ['belongs to root', 'chmod 755 disk', 'disk', /chown 54321 \S+\/disk\b/],
    ['has a parent that belongs to root', 'chmod 755 disk', 'disk/a', /mkdir -p \S+\/disk\/a/],
    ['is a file', 'touch disk/a', 'disk/a', /is not a directory/],
    ['is in the sandbox', `${SYSTEMD}; ${READ_ONLY}`, 'disk', /ReadWritePaths=\S+\/disk\b/],
    [
      'is missing in the sandbox',
      `${SYSTEMD}; ${READ_ONLY}`,
      'disk/a b/c',
      /ReadWritePaths="\S+\/a b\/c"/,
    ],
    [
      'has a closed parent in the sandbox',
      `${SYSTEMD}; chmod 700 disk; ${READ_ONLY}`,
      'disk/a',
      /its parents/,
    ],
    ['is mounted read-only', READ_ONLY, 'disk', /^(?!.*(?:systemctl|dmesg)).*read-only/],
    ['is in a private /tmp', PRIVATE_TMP, 'disk/a', /PrivateTmp/],
    ['is a link to a private /tmp', `${PRIVATE_TMP}; ln -s disk link`, 'link/a', /PrivateTmp/],
    ['is on tmpfs', TMPFS, 'disk/a', /tmpfs/],
    [
      'is on tmpfs with disposable data',
      `${TMPFS}; export STATE_DIR_ALLOW_TMPFS=1`,
      'disk/a',
      /^ok/,
    ],
    ['is on tmpfs with the state directory', `${TMPFS}; STATE=$PWD/disk`, 'disk/a', /^ok/],
  ])('that %s', async (_, script, directory, expected) => {
    expect(await prepare(script, directory)).toMatch(expected);
  });

  it('that is in a hidden home directory', async () => {
    // The program hides the folder itself, because it may be installed there.
    const hide = `(await import('node:child_process')).execSync('mount -t tmpfs -o ro,mode=0 tmpfs /home');`;
    const program = PROGRAM.replace('process.setuid', `${hide} $&`);
    expect(await prepare(SYSTEMD, '/home/a/b', program)).toContain(
      'ProtectHome=tmpfs and BindPaths=/home/a/b',
    );
  });
});

async function prepare(script: string, directory: string, program = PROGRAM): Promise<string> {
  // /var/tmp is on a disk, even where /tmp is not.
  const cwd = await mkdtemp(path.join('/var/tmp', 'backup-directory-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await chmod(cwd, 0o755);
  const shell = `mkdir -m 777 disk\n${script}\nexec "$@"`;
  const node = [
    process.execPath,
    '--input-type=module',
    '-e',
    program,
    path.resolve(cwd, directory),
  ];
  const { stdout } = await promisify(execFile)(
    'unshare',
    ['--mount', 'sh', '-ec', shell, 'sh', ...node],
    { cwd, env: { PATH: process.env['PATH'], STATE: cwd }, timeout: 30_000 },
  );
  return stdout;
}
