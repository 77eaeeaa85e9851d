/** Follows the deployment guide with a bundle, on three hosts in network namespaces. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksBelow, commandsOf } from '../docs/document.js';
import { canCreateHosts, Hosts, type Host } from '../support/hosts.js';
import { GeneratedProject, secondRelease } from './generated-project.js';

const GUIDE = 'docs/operate/deploy.md';
const POLL = { timeout: 120_000, interval: 200 };

const section = (heading: string) => blocksBelow(GUIDE, `## ${heading}`);

/** A host with the guide's files. Its `/etc/notes`, `/opt/notes` and `/var/lib/notes` are in its own folder. */
class Machine {
  private daemon: ChildProcess | undefined;

  constructor(readonly host: Host) {}

  get logFile(): string {
    return this.local('/notes.log');
  }

  async configure(project: GeneratedProject, environment: string): Promise<void> {
    await mkdir(this.local('/etc/notes'), { recursive: true });
    await cp(join(project.path, '../notes-cluster/secret'), this.local('/etc/notes/secret'));
    await writeFile(this.local('/etc/notes/notes.env'), this.relocate(environment));
  }

  async install(project: GeneratedProject): Promise<void> {
    await rm(this.local('/opt/notes'), { recursive: true, force: true });
    await cp(join(project.path, 'bundle'), this.local('/opt/notes'), { recursive: true });
  }

  start(script: string): void {
    const log = openSync(this.logFile, 'a');
    this.daemon = this.host.spawn('sh', ['-c', this.relocate(script)], {
      cwd: '/',
      env: { PATH: process.env['PATH'] },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
  }

  /** @returns the exit code */
  async stop(): Promise<number | null> {
    const exited = once(this.daemon, 'exit', { signal: AbortSignal.timeout(POLL.timeout) });
    this.daemon.kill('SIGTERM');
    return (await exited)[0];
  }

  control(...args: string[]): Promise<string> {
    const program = this.local('/opt/notes/bin/notesctl');
    return this.host.run(program, '--state-dir', this.local('/var/lib/notes'), ...args);
  }

  async curl(command: string): Promise<unknown> {
    return JSON.parse(await this.host.run('sh', '-c', `${command.trim()} --silent --max-time 5`));
  }

  /** The readiness probe's checks, which only the control socket shows. */
  readiness(): Promise<string> {
    const socket = this.local('/var/lib/notes/control.socket');
    return this.host.run('curl', '--unix-socket', socket, 'http://localhost/core/1.0/readyz');
  }

  async isReady(): Promise<boolean> {
    await this.host.run('curl', '--fail', '--max-time', '5', 'http://127.0.0.1:9464/readyz');
    return true;
  }

  private local(path: string): string {
    return join(this.host.directory, path);
  }

  private relocate(text: string): string {
    return text.replaceAll(/\/(etc|opt|var\/lib)\/notes\b/g, (path) => this.local(path));
  }
}

it.skipIf(!canCreateHosts)(
  'three machines with the same bundle form a cluster, follow new addresses, and upgrade',
  async ({ onTestFinished }) => {
    const [build, start] = await section('Build a bundle');
    const [generateSecret, environment] = await section('Configure the cluster');
    const [, requests] = await section('Install the package');
    const [write, read] = requests.text.split('\n');
    await using project = await GeneratedProject.installed();
    const inProject = async (...blocks) => {
      const { code, output } = await project.run(blocks.map(commandsOf).join('\n'));
      expect(code, output).toBe(0);
    };
    await inProject(build, {
      ...generateSecret,
      text: generateSecret.text.replaceAll('~/', '../'),
    });

    const hosts = await Hosts.create(3);
    const machines = hosts.all.map((host) => new Machine(host));
    const [n1, n2, n3] = machines;
    onTestFinished(async ({ task }) => {
      for (const { logFile } of task.result?.state === 'fail' ? machines : []) {
        console.log(`${logFile}:\n${await readFile(logFile, 'utf8').catch(String)}`);
      }
      await hosts.close();
    });
    const allReady = async () => {
      for (const machine of machines) await expect.poll(() => machine.isReady(), POLL).toBe(true);
    };
    for (const machine of machines) {
      await machine.configure(project, environment.text);
      await machine.install(project);
    }

    n3.start(start.text);
    n1.start(start.text);
    await expect.poll(() => n1.readiness(), POLL).toContain('n2 at n2:8443 is unreachable');
    n2.start(start.text);
    await allReady();
    expect(await n2.curl(write)).toEqual({ id: 1, text: 'hello' });

    await hosts.renumber(7);
    await expect.poll(() => n1.curl(read), POLL).toEqual([{ id: 1, text: 'hello' }]);
    await allReady();

    await inProject({ language: 'sh', text: await secondRelease() }, build);
    for (const machine of machines) {
      await expect.poll(() => n1.curl(read), POLL).toEqual([{ id: 1, text: 'hello' }]);
      expect(await machine.stop()).toBe(0);
      await machine.install(project);
      machine.start(start.text);
      await allReady();
    }

    expect(await n1.curl(read)).toEqual([{ id: 1, text: 'hello', pinned: false }]);
    expect(await n2.control('--version')).toBe('0.2.0\n');
    // The roles in the list are updated once per heartbeat.
    const members = async () => JSON.parse(await n2.control('cluster', 'list', '--format', 'json'));
    await expect
      .poll(members, POLL)
      .toMatchObject(
        ['n1', 'n2', 'n3'].map((name) => ({ name, address: `${name}:8443`, role: 'voter' })),
      );
  },
  900_000,
);
