/** A generated project that keeps a build of each release, and members that can run any of them. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { REPOSITORY } from '../support/programs.js';
import { form } from '../upgrades/releases.js';
import type { Sandbox } from './sandbox.js';

export const LIST = 'src/migrations/index.ts';
export const TIMEOUT_MS = 120_000;

export class ReleaseProject {
  private constructor(readonly sandbox: Sandbox) {}

  static async create(sandbox: Sandbox): Promise<ReleaseProject> {
    const project = new ReleaseProject(sandbox);
    const tool = `#!/bin/sh\nexec node "${REPOSITORY}/libs/tools/dist/main.js" "$@"\n`;
    await writeFile(join(sandbox.directory, 'bin/microcluster'), tool, { mode: 0o755 });
    await project.run(
      `node "${REPOSITORY}/libs/create/dist/main.js" notes --packages registry --no-install
      mv notes/* .`,
    );
    await writeFile(project.program, 'await import(`./release-${process.env.RELEASE}/main.js`);');
    return project;
  }

  /** Runs the release in the variable `RELEASE`. */
  get program(): string {
    return join(this.sandbox.directory, 'main.js');
  }

  /** @returns the output of a script that must exit with `status` */
  async run(script: string, status = 0): Promise<string> {
    const { code, output } = await this.sandbox.run(
      script.replace('npx microcluster', 'microcluster'),
    );
    if (code !== status) throw new Error(`${script} exited with ${code}:\n${output}`);
    return output;
  }

  async edit(path: string, pattern: RegExp | string, text: string): Promise<void> {
    const file = join(this.sandbox.directory, path);
    await writeFile(file, (await readFile(file, 'utf8')).replace(pattern, text));
  }

  async release(number: number): Promise<void> {
    await this.run(`npm run build && cp -r dist release-${number}`);
  }

  /** Forms a cluster on release 0. The caller disposes of it. */
  async formCluster(size: number): Promise<DaemonCluster> {
    const cluster = await DaemonCluster.prepare(size, { program: this.program });
    try {
      for (const [at, address] of (await freeAddresses(size)).entries()) {
        Object.assign(cluster.member(at + 1).nextEnvironment, {
          RELEASE: '0',
          HTTP_ADDRESS: address,
        });
      }
      await form(cluster.members);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }
}

export async function restartWith(member: Daemon, release: number): Promise<void> {
  await member.stop();
  member.nextEnvironment['RELEASE'] = String(release);
  await member.start();
}

/** Gets `/notes` and `path`, or posts a text to it. */
export async function request(member: Daemon, path: string, text?: string) {
  const response = await fetch(`http://${member.nextEnvironment['HTTP_ADDRESS']}/notes${path}`, {
    signal: AbortSignal.timeout(TIMEOUT_MS),
    headers: { 'content-type': 'application/json', connection: 'close' },
    ...(text !== undefined && { method: 'POST', body: JSON.stringify({ text }) }),
  });
  if (!response.ok) throw new Error(`${await response.text()}\n${await member.log()}`);
  return response.json();
}

/** Repeats `round` while `work` runs. */
export async function underLoad(
  round: () => Promise<unknown>,
  work: () => Promise<unknown>,
): Promise<void> {
  const done = new AbortController();
  const load = async () => {
    while (!done.signal.aborted) await round();
  };
  await Promise.all([load(), work().finally(() => done.abort())]);
}
