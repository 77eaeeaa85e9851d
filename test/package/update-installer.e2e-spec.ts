/** Runs the root installer on one machine with systemd. The test writes the daemon's two files, as the service's user. */
import { spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type {
  InstallerPhase,
  InstallerRequest,
  InstallerStatus,
} from '../../libs/microcluster/src/protocol/installer.js';
import { ciTool } from '../support/ci-tool.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';
import {
  FIRST_VERSION,
  RepackedReleases,
  SHARED_NODE,
  type ReleaseOptions,
} from './repacked-releases.js';
import { canBootRoot, OFFLINE_APT, ThrowawayRoot } from './throwaway-root.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const [systemctl, lintian] = [await ciTool('systemctl'), await ciTool('lintian')];
const TIMEOUT_MS = 600_000;
const WAIT_MS = 90_000;
const AS_SERVICE = 'setpriv --reuid _notes --regid notes --clear-groups';
const UPDATE = '/var/lib/notes/update.tar';
const REQUEST = '/var/lib/notes/update-request.json';
const DIRECTORY = '/var/lib/notes-update';
const ENVIRONMENT = '/etc/notes/notes.env';
const DEADLINES = { READY: 60, STABLE: 1, LOCK: 60 };
const ENDED = new Set(['refused', 'rolled-back', 'failed', 'finished']);
/** Holds dpkg's lock inside the `preinst` of another package, until `/run/locked` is deleted. */
const HOLD_LOCK = `
  mkdir -p /tmp/slow/DEBIAN; cd /tmp/slow; rm -f /run/locked
  printf 'Package: slow\\nVersion: 1\\nArchitecture: all\\nMaintainer: Test\\nDescription: Test\\n' > DEBIAN/control
  printf '#!/bin/sh\\ntouch /run/locked; while [ -e /run/locked ]; do sleep 0.1; done\\n' > DEBIAN/preinst
  chmod 755 DEBIAN/preinst; dpkg-deb --build . ../slow.deb
  systemd-run dpkg --install /tmp/slow.deb
  timeout 60 sh -c 'until [ -e /run/locked ]; do sleep 0.1; done'`;

describe.runIf(hasDpkg && canCreateHosts && canBootRoot && systemctl)(
  'the installer',
  { timeout: TIMEOUT_MS },
  () => {
    let releases: RepackedReleases;
    let hosts: Hosts;
    let machine: ThrowawayRoot;
    let minor = 1;

    const output = async (script: string) => (await machine.run(script)).trim();
    const installed = () => output("dpkg-query --show --showformat '${Version}' notes");
    const invocation = () => output('systemctl show --value --property InvocationID notes');
    const status = async (): Promise<InstallerStatus> =>
      JSON.parse(await output(`${AS_SERVICE} cat ${DIRECTORY}/status.json`));
    const send = (request: InstallerRequest) =>
      machine.run(`echo '${JSON.stringify(request)}' |
        ${AS_SERVICE} sh -c 'cat > ${REQUEST}.new; mv ${REQUEST}.new ${REQUEST}'`);
    const setDeadlines = (changes: Partial<typeof DEADLINES> = {}) =>
      machine.run(`mkdir -p /etc/systemd/system/notes-update.service.d
        printf '[Service]\\nEnvironment=${Object.entries({ ...DEADLINES, ...changes })
          .map(([name, seconds]) => `UPDATE_${name}_SECONDS=${seconds}`)
          .join(' ')}\\n' > /etc/systemd/system/notes-update.service.d/test.conf
        systemctl daemon-reload`);
    const idle = () =>
      eventually('the installer to exit', WAIT_MS, async () =>
        expect(await output('systemctl is-active notes-update || true')).toBe('inactive'),
      );

    /** Waits for a phase, and repeats the request like the daemon. An ended phase must leave only the status. */
    async function reach(phase: InstallerPhase, request?: InstallerRequest) {
      const reached = await eventually(phase, WAIT_MS, async () => {
        if (request !== undefined) await send(request);
        const current = await status();
        expect(current.id).toBe(request?.id ?? current.id);
        // Stop waiting at any ended phase, so that a wrong one fails at once.
        expect([phase, ...ENDED]).toContain(current.phase);
        return current;
      });
      expect(reached.phase, JSON.stringify(reached)).toBe(phase);
      if (ENDED.has(phase) || phase === 'checked') await idle();
      if (!ENDED.has(phase)) return reached;
      expect(await output(`ls -A ${DIRECTORY}`)).toBe(
        phase === 'failed' ? 'packages\nstatus.json' : 'status.json',
      );
      return reached;
    }

    /** Stores the next release as the daemon does. @returns the request that checks it */
    async function upload(options?: ReleaseOptions, version = `0.${++minor}.0`) {
      await releases.make(version, options);
      const digest = await output(`${AS_SERVICE} rm -f ${UPDATE}
        ${AS_SERVICE} sh -c 'cat > ${UPDATE}' < /mnt/next.update
        tar -xOf ${UPDATE} manifest.json | sha256sum | cut -c -64`);
      return { id: randomUUID(), action: 'check', digest } satisfies InstallerRequest;
    }

    async function checked(options?: ReleaseOptions) {
      const previous = await installed();
      const { id, version } = await reach('checked', await upload(options));
      const action = (name: InstallerRequest['action']) => ({ id, action: name });
      const [install, rollBack, finish] = [
        action('install'),
        action('roll-back'),
        action('finish'),
      ];
      return { previous, version, install, rollBack, finish };
    }

    async function update(options?: ReleaseOptions) {
      const release = await checked(options);
      await reach('installed', release.install);
      await reach('finished', release.finish);
      return release;
    }

    /** Checks that one complete release is installed, and that it is the one that serves. */
    async function expectRunning(version: string | null): Promise<void> {
      expect(await output("dpkg-query --show --showformat '${Version} ${Status}' notes")).toBe(
        `${version} install ok installed`,
      );
      expect(await output('ls /usr/lib/notes')).toBe(version);
      await eventually('the daemon', WAIT_MS, () => machine.run('notesctl waitready --timeout 5s'));
      expect(
        await output('cat /proc/$(systemctl show --value --property MainPID notes)/cmdline'),
      ).toContain(`/usr/lib/notes/${version}/`);
    }

    beforeAll(async () => {
      releases = await RepackedReleases.build();
      hosts = await Hosts.create(1);
      const systemd = join(systemctl, '../../root');
      machine = await ThrowawayRoot.boot(releases.project.path, hosts.host(1), systemd);
      await machine.run(`${OFFLINE_APT}
        cp /mnt/node ${SHARED_NODE}
        echo 'path-exclude=/usr/share/man/*' > /etc/dpkg/dpkg.cfg.d/test
        mkdir /etc/systemd/system/notes.service.d
        printf '[Service]\\nUnsetEnvironment=MICROCLUSTER_UPDATE_CONFIG\\n' > /etc/systemd/system/notes.service.d/test.conf
        apt-get install /mnt/first.deb
        notesctl init n1 127.0.0.1:8443 --bootstrap`);
      await setDeadlines();
    }, TIMEOUT_MS);

    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail')
        console.log(await machine.run('journalctl --lines 40 --output cat | cut -c -300'));
      await machine.run('rm -f /run/locked');
      // Leave no unfinished update to the next test.
      const last = await status().catch(() => undefined);
      if (last !== undefined && !ENDED.has(last.phase))
        await reach('rolled-back', { id: last.id, action: 'roll-back' });
      await setDeadlines();
    }, TIMEOUT_MS);

    afterAll(async () => {
      await machine?.[Symbol.asyncDispose]();
      await hosts?.close();
      await releases?.[Symbol.asyncDispose]();
    });

    it('does not run on a machine that has never had a request', async () => {
      await machine.run('systemctl start notes-update; systemctl is-active notes-update.path');
      expect(await output('systemctl show --value --property ConditionResult notes-update')).toBe(
        'no',
      );
      await machine.run(`test ! -e ${DIRECTORY}`);
    });

    it('rolls back to a first installation by apt, and never installs that upload again', async () => {
      const { version, install, rollBack } = await checked();
      await reach('installed', install);
      await expectRunning(version);
      expect(await reach('rolled-back', rollBack)).toMatchObject({ error: null });
      await expectRunning(FIRST_VERSION);
      expect(await output('dpkg --verify notes')).toBe('');

      await reach('refused', await upload({}, '0.0.1'));
      await send({ ...(await upload()), id: install.id });
      await machine.run('systemctl start notes-update');
      await idle();
      expect(await status()).toMatchObject({ phase: 'refused' });
    });

    it('does not roll back after the update has finished', async () => {
      const { version, rollBack } = await update();
      await send(rollBack);
      await machine.run('systemctl start notes-update');
      await idle();
      expect(await status()).toMatchObject({ phase: 'finished' });
      await expectRunning(version);
    });

    const otherKey = generateKeyPairSync('ed25519').privateKey;
    it.each<[string, ReleaseOptions, string, RegExp]>([
      [
        'a changed byte',
        {},
        `printf X | dd of=${UPDATE} bs=1 seek=2600 conv=notrunc`,
        /is damaged/,
      ],
      ['a truncated file', {}, `truncate --size 1M ${UPDATE}`, /is truncated/],
      ['a plain package', {}, `cat /mnt/next.deb > ${UPDATE}`, /is a Debian package/],
      ['another key', { key: otherKey }, '', /has no signature that this release of notes trusts/],
      ['another product', { manifest: { name: 'dns' } }, '', /is for dns, not for notes/],
      ['another architecture', { manifest: { architecture: 's390x' } }, '', /packages for s390x/],
      ['an older version', { manifest: { version: '0.0.9' } }, '', /older than the installed/],
      [
        'a package that is not the listed one',
        { manifest: { version: '9' } },
        '',
        /instead of notes 9 /,
      ],
      ['a symbolic link', {}, `ln -sf /mnt/next.update ${UPDATE}`, /is not a regular file/],
      ['a FIFO', {}, `rm ${UPDATE}; ${AS_SERVICE} mkfifo ${UPDATE}`, /is not a regular file/],
      ["a file of root's", {}, `chown root ${UPDATE}`, /does not belong to the service's user/],
      ['a huge file', {}, `truncate --size 1T ${UPDATE}`, /is too large/],
      [
        'a missing dependency',
        { change: "sed -i 's/^Depends: /&absent (>= 2), /' DEBIAN/control" },
        '',
        /unmet dependencies \(Depends: absent \(>= 2\) but it is not installable\)/,
      ],
      [
        'a release that would remove another package',
        { change: "sed -i '1a Conflicts: curl' DEBIAN/control" },
        '',
        /changes to other packages \(.*remove curl/,
      ],
      [
        'a release that does not fit',
        { change: "sed -i 's/^Installed-Size:.*/Installed-Size: 1073741824/' DEBIAN/control" },
        '',
        /needs \d+ MiB in \/var\/lib\/notes-update and \/usr, but only \d+ MiB are free/,
      ],
    ])('refuses %s', async (_, options, tamper, error) => {
      const request = await upload(options);
      await machine.run(tamper);
      expect((await reach('refused', request)).error).toMatch(error);
    });

    it('refuses a file that is not the uploaded one, and installs its own copy of a checked one', async () => {
      const replaced = await upload();
      await upload();
      expect((await reach('refused', replaced)).error).toMatch(/not the one that was uploaded/);

      const { version, install } = await checked();
      await upload({ key: otherKey });
      await reach('installed', install);
      await expectRunning(version);
    });

    it('ignores a request that is a link or a FIFO, and survives a flood of requests', async () => {
      const request = await upload();
      await machine.run(`echo '${JSON.stringify(request)}' | ${AS_SERVICE} tee /tmp/request`);
      for (const plant of ['ln -s /tmp/request', 'mkfifo']) {
        await machine.run(
          `rm -f ${REQUEST}; ${AS_SERVICE} ${plant} ${REQUEST}; systemctl start notes-update`,
        );
        await idle();
      }
      expect((await status().catch(() => undefined))?.id).not.toBe(request.id);
      await machine.run(
        `for i in $(seq 500); do echo > ${REQUEST}.new; mv ${REQUEST}.new ${REQUEST}; done`,
      );
      await reach('checked', request);
    });

    it("dry-runs the migrations with the service's user, environment and sandbox", async () => {
      const passed = await reach('checked', { ...(await upload()), dry_run: true });
      expect(passed.dry_run).toMatchObject({ waiting_reason: null, deleted: [] });

      const launcher = `touch /var/tmp/escaped; echo "Error: $(id -un) $STATE_DIR $(ulimit -n) $NEW $TMPDIR" >&2; exit 1`;
      const change = `printf '[Service]\\nEnvironment=NEW=%%N\\n' > usr/lib/systemd/system/notes.service.d/new.conf`;
      const failed = await reach('refused', {
        ...(await upload({ launcher, change })),
        dry_run: true,
      });
      const limit = await output(
        "awk '/open files/ { print $4 }' /proc/$(systemctl show --value --property MainPID notes)/limits",
      );
      expect(failed.error).toBe(
        `The dry run has failed: _notes /var/lib/notes ${limit} notes /var/tmp`,
      );
      expect(failed.log).toHaveLength(1);
      await machine.run('test ! -e /var/tmp/escaped; ! ls /run/systemd/system/notes*');
    });

    it('changes nothing if a dependency has gone since the check', async () => {
      await machine.run(`${HOLD_LOCK}; rm /run/locked`);
      await eventually('dpkg', WAIT_MS, () => machine.run('dpkg --set-selections < /dev/null'));
      const { install } = await checked({
        change: "sed -i 's/^Depends: /&slow, /' DEBIAN/control",
      });
      await machine.run('dpkg --purge slow');
      const before = await invocation();
      expect((await reach('rolled-back', install)).error).toMatch(/Depends: slow/);
      expect(await invocation()).toBe(before);
    });

    it("waits for dpkg's lock while the service runs, until a deadline or a rollback", async () => {
      const waiting = (request: InstallerRequest) =>
        eventually('the wait', WAIT_MS, async () => {
          await send(request);
          expect((await status()).activity).toMatch(/dpkg's lock/);
        });
      const before = await invocation();
      await machine.run(HOLD_LOCK);
      await setDeadlines({ LOCK: 1 });
      const late = await reach('rolled-back', (await checked()).install);
      expect(late.error).toMatch(/has held dpkg's lock for 1 s/);

      await setDeadlines();
      const canceled = await checked();
      await waiting(canceled.install);
      expect(await reach('rolled-back', canceled.rollBack)).toMatchObject({ error: null });

      const { version, install } = await checked();
      await waiting(install);
      expect(await invocation()).toBe(before);
      await machine.run('rm /run/locked');
      await reach('installed');
      await expectRunning(version);
    });

    it('keeps an edited environment file through an update, its rollback and the next update', async () => {
      const withLine = (line: string) => ({
        change: `sed -i '1i # ${line}' .${ENVIRONMENT} usr/share/notes/update/pristine${ENVIRONMENT}`,
      });
      const edited = await output(`echo EDITED=1 >> ${ENVIRONMENT}; cat ${ENVIRONMENT}`);
      const { install, rollBack } = await checked(withLine('One'));
      await reach('installed', install);
      await reach('rolled-back', rollBack);
      await update(withLine('Two'));
      expect(await output(`cat ${ENVIRONMENT}`)).toBe(edited);
      expect(await output(`stat -c %a ${ENVIRONMENT}`)).toBe('600');
    });

    it('completes an installation after the machine has lost power while dpkg unpacked', async () => {
      // dpkg runs the old `postrm` when it has unpacked the files, and has not deleted the old ones yet.
      await machine.run(
        `sed -i '2i [ -e /var/tmp/paused ] || { touch /var/tmp/paused; sleep 600; }' /var/lib/dpkg/info/notes.postrm`,
      );
      const { version, install } = await checked();
      await reach('installing', install);
      await eventually('dpkg', WAIT_MS, () => machine.run('test -e /var/tmp/paused'));
      await machine.powerOff();
      await machine.powerOn();
      expect(await reach('installed')).toMatchObject({ version, error: null });
      await expectRunning(version);
    });

    it.each(['KILL', 'TERM'])(
      'continues after SIG%s, and does not restart the new release',
      async (signal) => {
        const { install, finish } = await checked();
        await reach('installed', install);
        const before = await invocation();
        // Send no further request, because a daemon that is down sends none.
        await machine.run(`systemctl kill --signal STOP notes-update`);
        await send(finish);
        await machine.run(
          `systemctl kill --signal ${signal} notes-update; systemctl kill --signal CONT notes-update || true`,
        );
        await reach('finished');
        expect(await invocation()).toBe(before);
      },
    );

    it('keeps the service running while the daemon asks for a hold', async () => {
      const { version, install } = await checked();
      const before = await invocation();
      await send({ ...install, hold: true });
      await eventually('the hold', WAIT_MS, async () =>
        expect((await status()).activity).toMatch(/another member/),
      );
      expect(await invocation()).toBe(before);
      await reach('installed', install);
      await expectRunning(version);
    });

    it("leaves the database's reserve free", async () => {
      const { error } = await reach('refused', { ...(await upload()), reserve_bytes: 2 ** 50 });
      expect(error).toMatch(/MiB in \/var\/lib\/notes and/);
    });

    it('rolls back to the shipped files, without what the daemon or the new release has added', async () => {
      const seed = (root) =>
        `mkdir -p ${root}/var/lib/seed; echo shipped > ${root}/var/lib/seed/file`;
      await update({ change: `${seed('.')}; ${seed('usr/share/notes/update/pristine')}` });
      await machine.run('echo changed > /var/lib/seed/file; echo own > /etc/notes/own.conf');
      const { install, rollBack } = await checked({
        change: `for name in new own; do
          touch etc/notes/$name.conf; sed -i "\\$a /etc/notes/$name.conf" DEBIAN/conffiles; done`,
      });
      await reach('installed', install);
      await reach('rolled-back', rollBack);
      expect(
        await output('test ! -e /etc/notes/new.conf; cat /var/lib/seed/file /etc/notes/own.conf'),
      ).toBe('shipped\nown');
    });

    it('reports a previous release that does not start either, and keeps its package', async () => {
      const { previous, install } = await checked();
      await machine.run(`echo MICROCLUSTER_ENGINE=none >> ${ENVIRONMENT}`);
      const { error } = await reach('failed', install);
      await machine.run(`sed -i '$d' ${ENVIRONMENT}; test -e ${DIRECTORY}/packages/previous.deb`);
      expect(error).toMatch(`Version ${previous} was installed again, but does not start`);
      await expectRunning(previous);
    });

    it('rolls back if dpkg fails', async () => {
      const change = "sed -i '2i echo Broken >&2; exit 1' DEBIAN/postinst";
      const { previous, install } = await checked({ change });
      expect((await reach('rolled-back', install)).error).toMatch(/^dpkg has failed: Broken/);
      await expectRunning(previous);
    });

    it('rolls back a release that exits at startup, and reports its log', async () => {
      const { previous, version, install } = await checked({ launcher: 'echo No luck; exit 3' });
      const { error, log } = await reach('rolled-back', { ...install, irreversible: true });
      expect(error).toBe(`Version ${version} has exited with status 3`);
      expect(log).toContain('No luck');
      await expectRunning(previous);
    });

    it('rolls back a release that does not pass its probe in time', async () => {
      await setDeadlines({ READY: 2 });
      const { previous, install } = await checked({ launcher: 'exec sleep 600' });
      const { error } = await reach('rolled-back', { ...install, migration_seconds: 1 });
      expect(error).toMatch(/has not passed rolloutz within 3 s \(daemon: it does not respond/);
      await expectRunning(previous);
    });

    it("rolls back a release that crashes after it became ready, but not for an operator's restart", async () => {
      await setDeadlines({ STABLE: 600 });
      const { previous, install } = await checked();
      await reach('observing', install);
      await machine.run('systemctl stop notes');
      await reach('starting');
      await machine.run('systemctl start notes');
      await reach('observing');
      await machine.run('systemctl kill --signal KILL notes');
      expect((await reach('rolled-back')).error).toMatch(/was killed by SIGKILL$/);
      await expectRunning(previous);
    });

    it('rolls back a release that has stayed up if it then keeps crashing', async () => {
      const launcher = '[ ! -e "$STATE_DIR/crash" ] && exec $daemon';
      const { previous, install } = await checked({ launcher });
      await reach('installed', install);
      await machine.run('touch /var/lib/notes/crash; systemctl kill --signal KILL notes');
      expect((await reach('rolled-back')).error).toMatch(/has exited with status 1$/);
      await machine.run('rm /var/lib/notes/crash');
      await expectRunning(previous);
    });

    it('installs the new release again if the previous one does not start after the migrations', async () => {
      await update({ launcher: '[ ! -e "$STATE_DIR/migrated" ] && exec $daemon' });
      const launcher = 'touch "$STATE_DIR/migrated"; exec $daemon';
      const { version, install, rollBack } = await checked({ launcher });
      await reach('installed', { ...install, waiting: true });
      expect((await reach('failed', rollBack)).error).toMatch(/The migrations may have run/);
      await expectRunning(version);
    });

    it('leaves a version alone that an operator installs during an update', async () => {
      await reach('installed', (await checked()).install);
      const version = `0.${++minor}.0`;
      await releases.make(version);
      await machine.run('dpkg --force-confold --install /mnt/next.deb');
      expect((await reach('failed')).error).toMatch(`Version ${version} was installed by hand`);
      await expectRunning(version);
    });

    it('leaves nothing behind after twenty standalone updates', async () => {
      const files = () =>
        output(
          `find /usr/lib/notes /usr/share/notes ${DIRECTORY} /tmp /var/tmp /var/cache/apt/archives -type f | wc -l`,
        );
      const install = async () => reach('finished', { ...(await upload()), action: 'standalone' });
      await setDeadlines({ STABLE: 0 });
      await install();
      const before = await files();
      for (let count = 1; count < 20; count++) await install();
      expect(await files()).toBe(before);
      await expectRunning(`0.${minor}.0`);
    });

    it.runIf(lintian)('has no errors or warnings from lintian', async () => {
      const result = await releases.project.run(`
        cp --archive --link tree linted
        # An empty file stands in for Node, on which lintian would spend most of its time.
        touch linted/usr/lib/notes/${FIRST_VERSION}/libexec/node
        sed -i '$a d41d8cd98f00b204e9800998ecf8427e  usr/lib/notes/${FIRST_VERSION}/libexec/node' linted/DEBIAN/md5sums
        dpkg-deb --root-owner-group -Zgzip -z1 --build linted linted.deb > /dev/null
        "${lintian}" --allow-root --fail-on error,warning linted.deb`);
      expect(result).toEqual({ code: 0, output: '' });
    });

    it('is stopped and deleted by a purge', async () => {
      await reach('installed', (await checked()).install);
      await machine.run(`dpkg --purge notes; test ! -e ${DIRECTORY}`);
      expect(await output('systemctl list-units --quiet "notes-update*"')).toBe('');
    });
  },
);
