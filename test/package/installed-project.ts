/** A project with the minimal application, in which npm has installed the packed packages. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { blocksBelow } from '../docs/document.js';
import { failoverScript } from '../docs/minimal-project.js';
import { Sandbox, type ScriptResult } from '../docs/sandbox.js';
import { REPOSITORY, VERSION } from '../support/programs.js';
import { withoutCompilers } from './use-packages.js';

/** The compiler options for type-checking a program. */
export interface CheckOptions {
  readonly module: string;
  readonly resolution: string;
  /** Also check the declarations themselves, which takes three times as long. */
  readonly deep?: boolean;
}

export class InstalledProject implements AsyncDisposable {
  private constructor(
    private readonly sandbox: Sandbox,
    /** The output of the installation and of the failover. */
    readonly printed: ScriptResult,
  ) {}

  /** Installs the packages into a new project as the manual says, and runs the minimal application in it. */
  static async create(): Promise<InstalledProject> {
    const sandbox = await Sandbox.empty();
    const [pack, install] = await blocksBelow('docs/install.md', '## From a clone');
    const setUp = await sandbox.relocate(`
      cd "$CLONE"
      ${pack.text}
      mkdir "$PROJECT"; cd "$PROJECT"
      npm init --yes && npm pkg set type=module scripts.build=tsc
      ${install.text}
      npm install --save-dev typescript @types/node@20
      npx tsc --init --rootDir src --outDir dist --types node --experimentalDecorators --emitDecoratorMetadata`);
    const printed = await sandbox.run(`${setUp}\n${await failoverScript(sandbox)}`, {
      CLONE: REPOSITORY,
      PROJECT: join(sandbox.directory, 'project'),
    });
    return new InstalledProject(sandbox, printed);
  }

  get path(): string {
    return join(this.sandbox.directory, 'project');
  }

  /** The folder that holds the tarballs. */
  get packages(): string {
    return join(this.sandbox.directory, 'microcluster');
  }

  /** The file paths in a package's tarball. */
  filesOf(name: string): string[] {
    const tarball = join(this.packages, `${name.slice(1).replace('/', '-')}-${VERSION}.tgz`);
    return execFileSync('tar', ['-tzf', tarball], { encoding: 'utf8' })
      .trimEnd()
      .split('\n')
      .map((path) => path.replace(/^package\//, ''));
  }

  /** Runs shell commands in a new folder next to the project, where every compiler fails. */
  async inNewFolder(script: string): Promise<StubbedResult> {
    const folder = join(this.sandbox.directory, `new-${Math.random().toString(36).slice(2)}`);
    const compilers = withoutCompilers(join(folder, 'programs'));
    mkdirSync(join(folder, 'empty'));
    const { code, output } = await this.sandbox.run(
      `export PATH="${compilers.folder}:$PATH"; cd "${folder}/empty"\n${script}`,
    );
    return { code, output, used: compilers.calls() };
  }

  /** Runs npm in the project and returns its output. */
  npm(...args: string[]): string {
    const options = { cwd: this.path, encoding: 'utf8', timeout: 300_000 } as const;
    return execFileSync('npm', [...args, '--no-audit', '--no-fund'], options);
  }

  /** Runs an ES module in the project and returns its output. */
  run(code: string): string {
    writeFileSync(join(this.path, 'program.mjs'), code);
    return execFileSync(process.execPath, ['program.mjs'], {
      cwd: this.path,
      encoding: 'utf8',
      timeout: 120_000,
    });
  }

  /** Gives Nest's adapter a separate copy of Fastify, as npm does if the application depends on a newer version. */
  separateFastify(): Disposable {
    const own = join(this.path, 'node_modules/@nestjs/platform-fastify/node_modules/fastify');
    if (existsSync(own)) return { [Symbol.dispose]: () => undefined };
    cpSync(join(this.path, 'node_modules/fastify'), own, { recursive: true });
    // The compiler treats two copies with the same version as one package.
    const manifest = readFileSync(join(own, 'package.json'), 'utf8');
    writeFileSync(
      join(own, 'package.json'),
      manifest.replace(/"version": "[^"]+"/, '"version": "5.0.0"'),
    );
    return { [Symbol.dispose]: () => rmSync(own, { recursive: true }) };
  }

  /** Hides installed packages until the result is disposed. */
  without(names: readonly string[]): Disposable {
    const folders = names.map((name) => join(this.path, 'node_modules', name));
    for (const folder of folders) renameSync(folder, `${folder}.hidden`);
    return {
      [Symbol.dispose]: () => {
        for (const folder of folders) renameSync(`${folder}.hidden`, folder);
      },
    };
  }

  /** Type-checks `code` against our declarations, and returns the errors. */
  check(code: string, options: CheckOptions): string {
    writeFileSync(join(this.path, 'program.ts'), code);
    const compilerOptions = {
      module: options.module,
      moduleResolution: options.resolution,
      ignoreDeprecations: '6.0',
      target: 'ES2025',
      lib: ['ES2025', 'ESNext.Disposable'],
      types: ['node'],
      strict: true,
      exactOptionalPropertyTypes: true,
      experimentalDecorators: true,
      skipLibCheck: options.deep !== true,
      noEmit: true,
    };
    const config = { compilerOptions, files: ['program.ts'] };
    writeFileSync(join(this.path, 'tsconfig.program.json'), JSON.stringify(config));
    // TypeScript 7 needs a fraction of the CPU time of version 6, but has dropped the `node10` resolution.
    const version = options.resolution === 'node10' ? 'typescript' : '@typescript/native';
    const compiler = join(REPOSITORY, 'node_modules', version, 'bin', 'tsc');
    const { status, stdout } = spawnSync(
      process.execPath,
      [compiler, '--pretty', 'false', '-p', 'tsconfig.program.json'],
      { cwd: this.path, encoding: 'utf8', timeout: 300_000 },
    );
    if (status === null) throw new Error('The compiler did not finish within 300 s');
    // Ignore errors in third-party declarations.
    const ours = /^(program\.ts|node_modules\/@microcluster\/|error)/;
    return stdout
      .split('\n')
      .filter((line) => ours.test(line))
      .join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sandbox[Symbol.asyncDispose]();
  }

  /** Waits until the project's daemons have exited. */
  async idle(): Promise<void> {
    await this.sandbox.idle();
  }
}

/** The result of a script, with its calls of stubbed programs. */
export interface StubbedResult extends ScriptResult {
  /** The command lines of the stubbed programs. */
  readonly used: string;
}
