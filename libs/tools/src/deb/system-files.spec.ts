import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readlinkSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FileTree } from '../bundle/file-tree.js';
import { folderWith } from '../bundle/folder.fixture.js';
import { maintainerScripts } from './maintainer-scripts.js';
import { addSystemFiles } from './system-files.js';

const UNITS = 'usr/lib/systemd/system';
const OURS = { [`${UNITS}/notes.service`]: '', 'usr/bin/notesctl': '', 'etc/notes/notes.env': '' };

/** `files` and `links` are relative to the project's folder `system`. */
function packageWith(files, links = {}) {
  const inSystem = Object.entries(files).map(([path, text]) => [join('system', path), text]);
  const project = folderWith(Object.fromEntries(inSystem));
  for (const [path, target] of Object.entries<string>(links)) {
    mkdirSync(dirname(join(project, 'system', path)), { recursive: true });
    symlinkSync(target, join(project, 'system', path));
  }
  const root = new FileTree(folderWith(OURS));
  return {
    project,
    root,
    add: () => addSystemFiles(root, { project, folder: 'system', name: 'notes' }),
  };
}

describe("the project's system files", () => {
  it('are copied with plain modes, and /lib means /usr/lib', async () => {
    const { project, root, add } = packageWith({
      'lib/systemd/system/proxy.service': '',
      [`${UNITS}/notes.service.d/port.conf`]: '',
      [`${UNITS}/worker@.service`]: '',
      'usr/lib/tmpfiles.d/notes.conf': '',
      'usr/lib/sysusers.d/proxy.conf': '',
      'usr/bin/helper': '',
    });
    chmodSync(join(project, 'system/usr/bin/helper'), 0o4700);

    expect(await add()).toMatchObject({
      units: ['proxy.service', 'worker@.service'],
      tmpfiles: ['notes.conf'],
      sysusers: ['proxy.conf'],
    });
    expect(statSync(join(root.root, 'usr/bin/helper')).mode & 0o7777).toBe(0o755);
  });

  it('keep a link among them, and follow a link to another file of the project', async () => {
    const wanted = `${UNITS}/notes.service.wants/proxy.service`;
    const { root, add } = packageWith(
      { [`${UNITS}/proxy.service`]: '', '../config/proxy.conf': 'text' },
      {
        [wanted]: '../proxy.service',
        [`${UNITS}/alias.service`]: 'proxy.service',
        'etc/proxy.conf': '../../config/proxy.conf',
      },
    );

    expect((await add()).units).toEqual(['proxy.service']);
    expect(readlinkSync(join(root.root, wanted))).toBe('../proxy.service');
    expect(() => readlinkSync(join(root.root, 'etc/proxy.conf'))).toThrow('EINVAL');
  });

  it('have a checksum that depends on their contents, and not on the scripts', async () => {
    const checksumOf = async (files) => (await packageWith(files).add()).checksum;
    const checksum = await checksumOf({ 'etc/a': '1' });

    expect(await checksumOf({ 'etc/a': '1', 'DEBIAN/postinst': 'true' })).toBe(checksum);
    expect(await checksumOf({ 'etc/a': '2' })).not.toBe(checksum);
  });

  it.each([
    [`${UNITS}/notes.service`, '', 'Add a drop-in to /usr/lib/systemd/system/notes.service.d'],
    ['lib/systemd/system/notes.service', '', 'the package already has'],
    ['bin/notesctl', '', 'the package already has /usr/bin/notesctl'],
    ['usr/bin/notesctl/file', '', 'the package already has /usr/bin/notesctl'],
    ['etc/notes', '', 'the package already has /etc/notes'],
    ['etc/notes/notes.env', '', 'the package already has'],
    ['etc/systemd/system/notes.service', '', 'belongs to the operator'],
    ['var/lib/notes/daemon.yaml', '', 'the state directory'],
    ['etc/notes/secret', 'any text', 'every cluster needs its own credentials'],
    ['etc/notes/shared', 'ab'.repeat(32), 'it contains a cluster secret'],
    ['etc/proxy/.env', '', 'it contains private settings'],
    ['README.md', '', 'would install it as /README.md'],
    ['run/notes/file', '', 'would install it as /run'],
    ['etc/a\nb', '', 'control character'],
    [`${UNITS}/it's.service`, '', 'use only letters'],
    ['DEBIAN/control', '', 'can have only preinst, postinst, prerm, postrm'],
    ['DEBIAN/postinst', '#!/bin/bash\n', 'Begin it with #!/bin/sh'],
    ['DEBIAN/prerm', '#!/bin/sh\nif true; then', 'cannot parse it: line 3'],
    ['DEBIAN/postinst', 'cat <<END\ntext\n', 'cannot parse it'],
  ])('cannot include %j', async (path, text, message) => {
    await expect(packageWith({ [path]: text }).add()).rejects.toThrow(message);
  });

  it.each([
    ['etc/file', (outside) => join(outside, 'file'), 'outside the project'],
    ['etc/folder', (outside) => outside, 'outside the project'],
    ['DEBIAN/postinst', (outside) => join(outside, 'file'), 'outside the project'],
    ['etc/file', () => 'missing', 'a link whose target does not exist'],
    ['etc/loop', () => '.', 'it contains itself'],
  ])('cannot include the link %s', async (path, target, message) => {
    const links = { [path]: target(folderWith({ file: '' })) };
    await expect(packageWith({}, links).add()).rejects.toThrow(message);
  });

  it('must exist if the setting names them', async () => {
    await expect(packageWith({}).add()).rejects.toThrow('system is not a folder');
  });
});

describe("the project's steps in a maintainer script", () => {
  async function runPrerm(steps: string): Promise<string> {
    const { prerm } = maintainerScripts(
      'notes',
      await packageWith({ 'DEBIAN/prerm': steps }).add(),
    );
    // With DPKG_ROOT, the script leaves this machine's systemd alone.
    const script = prerm.replace('has_systemd || exit 0', 'echo "ours $unit"; exit');
    const env = { DPKG_ROOT: '/nonexistent' };
    return execFileSync('/bin/sh', ['-c', script, 'prerm', 'upgrade'], { env, encoding: 'utf8' });
  }

  it('get its arguments, and cannot skip or disturb the rest, also with a BOM and CRLF', async () => {
    const steps = '\uFEFF#!/bin/sh\r\nunit=other\r\necho "theirs $1"\r\n#DEBHELPER#\r\nexit 0';
    expect(await runPrerm(steps)).toBe('theirs upgrade\nours notes.service\n');
  });

  it('fail it at their first error', async () => {
    await expect(runPrerm('false\necho continued')).rejects.toMatchObject({
      status: 1,
      stdout: '',
    });
  });
});
