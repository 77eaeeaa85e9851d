/** A Verdaccio on the loopback interface, which serves only the scope `@microcluster`. */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { Sandbox, type ScriptResult } from '../docs/sandbox.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { REPOSITORY, VERSION } from '../support/programs.js';

export const REPOSITORY_URL = 'https://example.org/team/microcluster';
const START_TIMEOUT_MS = 120_000;
const PING_TIMEOUT_MS = 5_000;

export class LocalRegistry implements AsyncDisposable {
  private constructor(
    private readonly sandbox: Sandbox,
    readonly url: string,
  ) {}

  /** @param verdaccio the path of the program */
  static async start(verdaccio: string): Promise<LocalRegistry> {
    const sandbox = await Sandbox.empty();
    const [address] = await freeAddresses(1);
    const registry = new LocalRegistry(sandbox, `http://${address}/`);
    const config = {
      storage: 'storage',
      max_body_size: '100mb',
      web: { enable: false },
      packages: { '@microcluster/*': { access: '$all', publish: '$all' } },
      log: { type: 'stdout', level: 'http' },
    };
    await writeFile(registry.path('config.yaml'), JSON.stringify(config));
    // Other packages come from the registry that this machine uses.
    const userConfig = process.env['npm_config_userconfig'] ?? join(homedir(), '.npmrc');
    const own = await readFile(userConfig, 'utf8').catch(() => '');
    const scope = `@microcluster:registry=${registry.url}\n//${address}/:_authToken=unused\n`;
    await writeFile(registry.path('npmrc'), `${own}\n${scope}`);
    await sandbox.run(`verdaccio --config config.yaml --listen ${address} > log 2>&1 &`, {
      PATH: `${dirname(verdaccio)}:${process.env['PATH']}`,
    });
    const ping = () =>
      fetch(`${registry.url}-/ping`, { signal: AbortSignal.timeout(PING_TIMEOUT_MS) });
    try {
      await eventually('Verdaccio to listen', START_TIMEOUT_MS, ping);
    } catch (error) {
      await sandbox[Symbol.asyncDispose]();
      throw error;
    }
    return registry;
  }

  /** Makes npm use this registry. The separate cache keeps npx from reusing the generator of an earlier run. */
  get env(): Record<string, string> {
    return { npm_config_userconfig: this.path('npmrc'), npm_config_cache: this.path('cache') };
  }

  path(name: string): string {
    return join(this.sandbox.directory, name);
  }

  /** Builds a release in `path('release')`, with this machine's engine. */
  build(): Promise<ScriptResult> {
    return this.sandbox.run(
      `npm run --prefix "$CLONE" release -- --repository ${REPOSITORY_URL}.git --out release`,
      { CLONE: REPOSITORY },
    );
  }

  /** Adds an engine for the other architecture. It has this machine's libraries, and differs only in its manifest. */
  async addOtherEngine(): Promise<ScriptResult> {
    const other = process.arch === 'x64' ? 'arm64' : 'x64';
    await cp(this.tarball(`engine-linux-${process.arch}`), this.path('engine.tgz'));
    return this.sandbox.run(`
      tar -xf engine.tgz && cd package
      npm pkg set name=@microcluster/engine-linux-${other} 'cpu[0]=${other}'
      npm pack --pack-destination ../release`);
  }

  tarball(name: string): string {
    return this.path(`release/microcluster-${name}-${VERSION}.tgz`);
  }

  /** Runs the workflow's script. No other registry is configured. */
  publish(tag = `v${VERSION}`): Promise<ScriptResult> {
    return this.sandbox.run(
      `node "$CLONE/scripts/publish.mjs" --from "$PWD/release" --tag ${tag} --registry ${this.url}`,
      {
        ...this.env,
        npm_config_registry: this.url,
        CLONE: REPOSITORY,
      },
    );
  }

  /** The log lines of the requests for our packages. */
  async requests(): Promise<string[]> {
    return (
      (await readFile(this.path('log'), 'utf8')).match(/^.*req: '\w+ \/@microcluster.*$/gm) ?? []
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sandbox[Symbol.asyncDispose]();
  }
}
