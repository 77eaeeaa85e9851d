/** A project outside the repository in which a document's code is compiled and its commands are run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freeAddresses } from '../support/addresses.js';
import { ProcessGroups } from '../support/process-group.js';
import { REPOSITORY } from '../support/programs.js';

const COMPILER_OPTIONS = {
  target: 'ES2025',
  lib: ['ES2025', 'ESNext.Disposable'],
  module: 'NodeNext',
  types: ['node'],
  strict: true,
  // As in a project from `nest new`, because TypeORM fills the entities.
  strictPropertyInitialization: false,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  skipLibCheck: true,
  rootDir: 'src',
  outDir: 'dist',
};

/**
 * In a real project the packages are in node_modules, and Vitest lets Node load them. Here they are symlinks into the
 * repository, which Vitest would treat as project files and transform again for every test file.
 */
const VITEST_CONFIG = `export default {
  test: { server: { deps: { external: [/\\/node_modules\\//, /\\/libs\\/[^/]+\\/dist\\//] } } },
};
`;

const DAEMON = `import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { Module } from '@nestjs/common';

class AppModule {}
Module({ imports: [MicroclusterModule.forRoot({ version: '1.0.0' })] })(AppModule);
await runDaemon(AppModule, { flags: true });
`;

export interface ScriptResult {
  readonly code: number | null;
  readonly output: string;
}

/** A temporary project that can use the repository's packages and programs. */
export class Sandbox implements AsyncDisposable {
  private readonly groups = new ProcessGroups('the commands');

  private constructor(readonly directory: string) {}

  /** An empty temporary folder. */
  static async empty(): Promise<Sandbox> {
    return new Sandbox(await mkdtemp(join(tmpdir(), 'microcluster-docs-')));
  }

  static async create(): Promise<Sandbox> {
    const sandbox = await Sandbox.empty();
    const { directory } = sandbox;
    await symlink(join(REPOSITORY, 'node_modules'), join(directory, 'node_modules'));
    await writeFile(join(directory, 'package.json'), '{"type":"module","private":true}');
    await writeFile(
      join(directory, 'tsconfig.json'),
      JSON.stringify({ compilerOptions: COMPILER_OPTIONS, include: ['src'] }),
    );
    await writeFile(join(directory, 'vitest.config.mjs'), VITEST_CONFIG);
    // In the repository, npx finds the programs through `bin` in package.json. Here a script on the PATH finds them.
    const npx = join(directory, 'bin', 'npx');
    await mkdir(dirname(npx));
    await writeFile(
      npx,
      `#!/bin/sh
program="$1"; shift
case "$program" in
  microctl) exec "${process.execPath}" "${REPOSITORY}/dist/$program/main.js" "$@" ;;
  *) exec "${REPOSITORY}/node_modules/.bin/$program" "$@" ;;
esac
`,
    );
    await chmod(npx, 0o755);
    return sandbox;
  }

  /**
   * Writes a source file whose first line is a comment with its path.
   *
   * @param folder a subfolder of `src` that separates the files of different documents. Default: none
   */
  async addSource(text: string, folder = ''): Promise<void> {
    const named = /^\/\/ src\/(\S+\.ts)\n/.exec(text)?.[1];
    if (named === undefined) throw new Error('a code block must begin with "// src/<file>.ts"');
    const path = join('src', folder, named);
    await mkdir(dirname(join(this.directory, path)), { recursive: true });
    await writeFile(join(this.directory, path), text);
  }

  /** Writes `dist/main.js`: an empty application with the standard flags, like a generated project's. */
  async addDaemon(): Promise<void> {
    await mkdir(join(this.directory, 'dist'));
    await writeFile(join(this.directory, 'dist/main.js'), DAEMON);
  }

  /** Makes a document's commands use a private folder, free ports and the clone's example daemon. */
  async relocate(script: string): Promise<string> {
    const addresses = await freeAddresses(6);
    return addresses
      .reduce((text, address, at) => {
        const port = address.slice(address.indexOf(':') + 1);
        return text.replaceAll(`:900${at + 1}`, `:${port}`);
      }, script)
      .replaceAll(/(?:\/var)?\/tmp\//g, `${this.directory}/`)
      .replaceAll('node dist/microd/', `node '${REPOSITORY}'/dist/microd/`);
  }

  /** Runs shell commands in the folder, and stops at the first failure. Background processes keep running. */
  async run(script: string, env: Readonly<Record<string, string>> = {}): Promise<ScriptResult> {
    const child = spawn('bash', ['-euo', 'pipefail', '-c', script], {
      cwd: this.directory,
      detached: true,
      env: {
        ...process.env,
        PATH: `${join(this.directory, 'bin')}:${process.env['PATH'] ?? ''}`,
        NO_COLOR: '1',
        // Skip the reports that every installation would wait for.
        npm_config_audit: 'false',
        npm_config_fund: 'false',
        ...env,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.groups.add(child);
    let output = '';
    const keep = (chunk: string) => {
      output += chunk;
    };
    child.stdout.setEncoding('utf8').on('data', keep);
    child.stderr.setEncoding('utf8').on('data', keep);
    await once(child, 'exit');
    return { code: child.exitCode, output };
  }

  /** Waits until every background process has exited. */
  async idle(): Promise<void> {
    await this.groups.gone();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.groups.destroy();
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
