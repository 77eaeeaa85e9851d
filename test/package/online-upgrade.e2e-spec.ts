/** Follows the deployment guide with the Debian package, on three machines. Each test continues the previous one. */
import { spawnSync } from 'node:child_process';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { canCreateHosts, Hosts } from '../support/hosts.js';
import { GeneratedProject, secondRelease } from './generated-project.js';
import { canCreateRoot, ThrowawayRoot } from './throwaway-root.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const TIMEOUT_MS = 600_000;
const DEB = 'npm run deb -- --compression none --out .';
/** Without package lists and hooks, apt only installs the file that it is given. */
const PREPARE = `
  rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/* /etc/apt/apt.conf.d/*
  echo 'APT::Get::Assume-Yes "1"; Dpkg::Use-Pty "0";' > /etc/apt/apt.conf
  mkdir -p /run/systemd/system
  install /mnt/systemctl.sh /usr/bin/systemctl`;

const section = (heading: string) => blocksBelow('docs/how-to/deploy.md', heading);
const [install] = await section('## Install the package');
const [dryRun, upgrade] = await section('### Upgrade');
const [rollBack] = await section('### Roll back');

/** Runs a block of the guide in the project's folder. */
const follow = (machine: ThrowawayRoot, { text }: { text: string }) =>
  machine.run(`cd /mnt\n${text.replaceAll('sudo ', '').replaceAll('_amd64', '_*')}`);
const notesOn = async (machine: ThrowawayRoot) =>
  JSON.parse(await machine.run('curl --fail --silent --max-time 60 http://127.0.0.1:3000/notes'));

describe.runIf(hasDpkg && canCreateHosts && canCreateRoot)(
  'a package with a new column',
  { timeout: TIMEOUT_MS },
  () => {
    let project: GeneratedProject;
    let hosts: Hosts;
    const machines: ThrowawayRoot[] = [];
    const writes: { value: string; pauseMs: number }[] = [];

    /** Checks that writes continue, and that every member lists all of them in the form of its release. */
    async function expectServing(upgraded: readonly ThrowawayRoot[]): Promise<void> {
      await expect
        .poll(() => writes.length, { timeout: TIMEOUT_MS })
        .toBeGreaterThan(writes.length + 10);
      const acknowledged = writes.map(({ value }) => value);
      for (const machine of machines) {
        const notes = await notesOn(machine);
        const stored = new Set(notes.map(({ text }) => text));
        expect(acknowledged.filter((value) => !stored.has(value))).toEqual([]);
        expect(notes[0].pinned).toBe(upgraded.includes(machine) ? false : undefined);
      }
    }

    beforeAll(async () => {
      project = await GeneratedProject.installed();
      const { code, output } = await project.run(
        [
          'npm pkg set author="Ops <ops@example.com>"',
          DEB,
          await secondRelease(),
          DEB,
          'node dist/cli.js secret generate secret',
        ].join('\n'),
      );
      if (code !== 0) throw new Error(output);
      const [, environment] = await section('## Configure the cluster');
      await project.write('notes.env', environment.text);
      await copyFile(join(import.meta.dirname, 'systemctl.sh'), join(project.path, 'systemctl.sh'));

      hosts = await Hosts.create(4);
      for (const host of hosts.all.slice(0, 3)) {
        const machine = await ThrowawayRoot.create(project.path, host);
        machines.push(machine);
        await machine.run(PREPARE);
        await follow(machine, install);
      }
      for (const machine of machines) await machine.run('notesctl waitready --timeout 3m');
      const client = hosts
        .host(4)
        .spawn(process.execPath, [join(import.meta.dirname, 'write-notes.mjs'), 'n1', 'n2', 'n3']);
      createInterface(client.stdout).on('line', (line) => writes.push(JSON.parse(line)));
    }, TIMEOUT_MS);

    afterEach(async ({ task }) => {
      if (task.result?.state !== 'fail') return;
      for (const machine of machines) console.log(await machine.run('tail -n 30 /run/notes.log'));
    });

    afterAll(async () => {
      for (const machine of machines) await machine[Symbol.asyncDispose]();
      await hosts?.close();
      await project[Symbol.asyncDispose]();
    });

    it('passes its dry run, which changes nothing', async () => {
      expect(await follow(machines[0], dryRun)).toContain(
        'The pending migrations can be applied: 2',
      );
      expect(await machines[0].run('notesctl sql .schema')).not.toContain('pinned');
      await expectServing([]);
    });

    it('fails its dry run if the migration fails on the real database', async () => {
      await machines[0].run('notesctl sql "ALTER TABLE notes ADD COLUMN pinned"');
      await expect(follow(machines[0], dryRun)).rejects.toThrow('duplicate column name: pinned');
      await machines[0].run('notesctl sql "ALTER TABLE notes DROP COLUMN pinned"');
    });

    it("dry-runs as the service's user, and says if that user cannot read the package", async () => {
      await expect(
        machines[0].run('chmod 0700 /opt/notes-next; /opt/notes-next/usr/share/notes/dry-run'),
      ).rejects.toThrow('Error: _notes cannot run');
    });

    it('serves on each member as soon as it is installed, beginning with the leader', async () => {
      const readiness = await machines[0].run(
        'curl --silent --unix-socket /var/lib/notes/control.socket http://localhost/core/1.0/readyz',
      );
      const leader = machines[Number(/the leader is n(\d)/.exec(readiness)?.[1]) - 1];
      const upgraded: ThrowawayRoot[] = [];
      for (const machine of new Set([leader, ...machines])) {
        expect(await follow(machine, upgrade)).toContain('Setting up notes (0.2.0)');
        upgraded.push(machine);
        await expectServing(upgraded);
      }
    });

    it('can be downgraded on one member', async () => {
      expect(await follow(machines[0], rollBack)).toContain('Setting up notes (0.1.0)');
      await expectServing(machines.slice(1));
      const longest = Math.ceil(Math.max(...writes.map(({ pauseMs }) => pauseMs)));
      console.log(`longest pause in ${writes.length} writes: ${longest} ms`);
    });

    it('says that the dry run needs the running service', async () => {
      await machines[0].run('systemctl stop notes');
      await expect(follow(machines[0], dryRun)).rejects.toThrow('Run: systemctl start notes');
    });
  },
);
