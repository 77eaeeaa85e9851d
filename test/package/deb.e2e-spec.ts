/** Builds two releases of a generated project with `npm run deb`, and installs them with dpkg in a throwaway root. */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { ciTool } from '../support/ci-tool.js';
import { GeneratedProject } from './generated-project.js';
import { canCreateRoot, ThrowawayRoot } from './throwaway-root.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;
const lintian = await ciTool('lintian');

const DEB = 'SOURCE_DATE_EPOCH=1700000000 npm run --silent deb -- --compression none';
const UNIT = '/usr/lib/systemd/system/notes.service';
const DPKG = 'dpkg --no-triggers --force-unsafe-io';
const NOTES = '[{"id":1,"text":"kept"}]';

/** Records each call that changes the service, with the releases that are installed at that time. */
const RECORDING_SYSTEMCTL = `#!/bin/sh
case "$*" in
  *is-active*) cat /run/service-state ;;
  *is-enabled*) echo enabled ;;
  *start*) echo start $(ls /usr/lib/notes) >> /run/calls ;;
  *stop*) echo stop $(ls /usr/lib/notes) >> /run/calls ;;
esac`;

describe.runIf(hasDpkg)('the Debian package', () => {
  let project: GeneratedProject;

  async function inProject(script: string): Promise<string> {
    const { code, output } = await project.run(script);
    if (code !== 0) throw new Error(`${script}\nfailed:\n${output}`);
    return output;
  }

  beforeAll(async () => {
    project = await GeneratedProject.installed();
    await project.edit('package.json', '"version": "0.1.0"', '"version": "0.1.0-rc.1"');
    await project.edit('package.json', '"private"', '"author": "Ops <ops@example.com>", "private"');
    await inProject(`${DEB} --out rc`);
    await project.edit('package.json', '0.1.0-rc.1', '0.1.0');
    await inProject(`${DEB} --no-build --out release`);
  });

  afterAll(() => project[Symbol.asyncDispose]());

  it('is reproducible in another folder and with another umask', async () => {
    const compared = await project.run(
      `cp --archive --link . ../elsewhere && cd ../elsewhere
      umask 077; ${DEB} --no-build --out again &> /dev/null; cmp again/*.deb release/*.deb`,
    );
    expect(compared).toEqual({ code: 0, output: '' });
  });

  it('depends on the libraries that its binaries need, and not on those that it contains', async () => {
    const depends = await inProject('dpkg-deb --field release/*.deb Depends');
    expect(depends).toMatch(/^adduser, .*libc6 \(>= 2\.\d+\).*libstdc\+\+6 \(>= /);
    expect(depends).not.toMatch(/libuv|liblz4|sqlite|node/);
  });

  it("has the engine's licenses and its notice of modification", async () => {
    const files = await inProject('dpkg-deb --contents release/*.deb');
    for (const name of ['COPYING', 'LICENSE', 'NOTICE']) {
      expect(files).toContain(`/engine-linux-${process.arch}/${name}\n`);
    }
  });

  it('has no installer without a signing key', async () => {
    const files = await inProject('dpkg-deb --contents release/*.deb');
    expect(files).not.toMatch(/notes-update|notes\.service\.d|share\/notes\/update/);
  });

  it('has the documented unit', async () => {
    const [documented] = await blocksBelow('docs/reference/systemd.md', '## The systemd unit');
    const packaged = await inProject(`dpkg-deb --fsys-tarfile release/*.deb | tar -xO .${UNIT}`);
    expect(packaged).toBe(documented.text.replace(/^#.*\n/, ''));
  });

  it.runIf(lintian)('has no errors or warnings from lintian', async () => {
    // lintian spends most of its time on Node. It also requires a compressed archive.
    const withoutNode = `rm unpacked/usr/lib/notes/*/libexec/node; sed -i '/libexec.node$/d' unpacked/DEBIAN/md5sums`;
    const checked = await project.run(`
      dpkg-deb --raw-extract release/*.deb unpacked
      ${process.env['LINTIAN_ALL'] === '1' ? '' : withoutNode}
      SOURCE_DATE_EPOCH=1700000000 dpkg-deb --root-owner-group -Zgzip -z1 --build unpacked checked.deb > /dev/null
      "${lintian}" --allow-root --fail-on error,warning checked.deb`);
    expect(checked).toEqual({ code: 0, output: '' });
  });

  describe.runIf(canCreateRoot)('on a machine', () => {
    let root: ThrowawayRoot;

    beforeAll(async () => {
      root = await ThrowawayRoot.create(project.path);
    });

    afterAll(() => root[Symbol.asyncDispose]());

    /** Starts the daemon as its unit describes, runs `script` once the member is ready, and stops the daemon. */
    async function withService(script: string): Promise<string> {
      const unit = await root.run(`cat ${UNIT}`);
      const setting = (key: string) => new RegExp(`^${key}=[-+]?(.*)$`, 'm').exec(unit)?.[1] ?? '';
      return root.run(`
        (
          set -a; ${setting('Environment')}; . ${setting('EnvironmentFile')}
          ${unit.match(/(?<=^ExecStartPre=\+).*/gm)?.join('\n')}
          exec setpriv --reuid ${setting('User')} --regid ${setting('Group')} --init-groups --no-new-privs ${setting('ExecStart')}
        ) > /tmp/log 2>&1 &
        daemon=$!
        request() {
          /usr/lib/notes/*/libexec/node --input-type=module --eval "
            const headers = { 'content-type': 'application/json' };
            const response = await fetch('http://127.0.0.1:3000/notes', { headers, ...$1 });
            console.log(await response.text());"
        }
        notesctl waitready --timeout 2m || { cat /tmp/log; exit 1; }
        ${script}
        kill $daemon; wait $daemon`);
    }

    it('installs without a running systemd, and forms a cluster from the environment file and the secret', async () => {
      await root.run(`
        ${DPKG} --install /mnt/rc/*.deb
        test -L /etc/systemd/system/multi-user.target.wants/notes.service
        notesctl secret generate /etc/notes/secret
        sed -i -E 's/^#(MICROCLUSTER_(SECRET_FILE|NAME))/\\1/' /etc/notes/notes.env
        echo MICROCLUSTER_FOUNDERS=n1=127.0.0.1:8443 >> /etc/notes/notes.env`);
      const created = await withService(
        `request "{ method: 'POST', body: '{\\"text\\":\\"kept\\"}' }"`,
      );
      expect(created).toContain('{"id":1,"text":"kept"}');
      expect(await root.run('stat -c "%U:%G %a" /var/lib/notes /etc/notes/secret')).toBe(
        '_notes:notes 750\nroot:notes 640\n',
      );
    });

    it('lets a member of the group use the control socket', async () => {
      const asOperator = 'setpriv --reuid 54321 --regid 54321 --groups notes';
      expect(await withService(`${asOperator} notesctl sql "SELECT 6 * 7"`)).toContain('42');
    });

    it.runIf(hasSystemd)('has a unit that systemd accepts', async () => {
      const output = await root.run(`systemd-analyze verify --man=no ${UNIT}`);
      expect(output).not.toContain('notes');
    });

    it('leaves no files of root in the state directory after an offline command', async () => {
      const owned = await root.run(`
        notesctl backup /tmp/offline.mcb > /dev/null
        find /var/lib/notes ! -user _notes`);
      expect(owned).toBe('');
    });

    it('stops a running service before an upgrade replaces its files, and starts it afterwards', async () => {
      const calls = await root.run(`
        rm -f /usr/sbin/policy-rc.d; mkdir -p /run/systemd/system /run/bin; export PATH=/run/bin:$PATH
        cat > /run/bin/systemctl <<'END'\n${RECORDING_SYSTEMCTL}\nEND
        chmod +x /run/bin/systemctl
        echo active > /run/service-state
        ${DPKG} --refuse-downgrade --install /mnt/release/*.deb > /dev/null
        echo inactive > /run/service-state
        ${DPKG} --install /mnt/release/*.deb > /dev/null
        rm -r /run/systemd; cat /run/calls`);
      // The second upgrade finds the service stopped, and does not start it.
      expect(calls).toBe('stop 0.1.0~rc.1\nstart 0.1.0\nstop 0.1.0\n');
      expect(await withService('notesctl --version; request {}')).toContain(`0.1.0\n${NOTES}`);
    });

    it.each([
      [101, ''],
      [104, 'stop 0.1.0\nstart 0.1.0\n'],
    ])('obeys a policy-rc.d that exits with %d', async (status, expected) => {
      const calls = await root.run(`
        mkdir -p /run/systemd/system /run/bin; export PATH=/run/bin:$PATH
        cat > /run/bin/systemctl <<'END'\n${RECORDING_SYSTEMCTL}\nEND
        printf '#!/bin/sh\nexit ${status}' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d /run/bin/systemctl
        echo active > /run/service-state; : > /run/calls
        ${DPKG} --install /mnt/release/*.deb > /dev/null 2>&1
        rm -r /run/systemd; cat /run/calls`);
      expect(calls).toBe(expected);
    });

    it('lets the service read its credential files in /etc/notes, and no other file', async () => {
      const files = '/etc/notes/s3-credentials /etc/notes/aws /etc/notes/key.txt /etc/shared';
      await root.run(`
        umask 077; touch ${files}
        echo MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE=/etc/notes/aws >> /etc/notes/notes.env
        echo AWS_SHARED_CREDENTIALS_FILE=/etc/shared >> /etc/notes/notes.env`);
      expect(await withService(`stat -c "%G %a" ${files}; rm ${files}`)).toContain(
        'notes 640\nnotes 640\nroot 600\nroot 600\n',
      );
    });

    it('keeps the IDs and the data of an installation whose user has no underscore', async () => {
      await root.run(`
        usermod --login notes --append --groups backup _notes
        ${DPKG} --install /mnt/release/*.deb
        test "$(id -u _notes)" = "$(id -u notes)"
        getent group backup | grep _notes`);
      expect(await withService('request {}')).toContain(NOTES);
    });

    it('keeps the data and the settings after a removal', async () => {
      await root.run(`
        ${DPKG} --remove notes
        test ! -e /usr/lib/notes
        grep ^MICROCLUSTER_FOUNDERS /etc/notes/notes.env
        ${DPKG} --install /mnt/release/*.deb`);
      expect(await withService('request {}')).toContain(NOTES);
    });

    it('keeps the data and the secret after a purge, and says so', async () => {
      expect(await root.run(`${DPKG} --purge notes; test -d /srv/backups/notes`)).toMatch(
        /Keeping \/var\/lib\/notes\..*\nKeeping \/srv\/backups\/notes\./,
      );
      expect(await root.run('ls /etc/notes /var/lib/notes')).toMatch(/:\nsecret\n\n.*^database$/ms);
    });
  });
});
