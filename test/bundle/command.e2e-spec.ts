/** `microcluster bundle` on a project that was not generated, and that links to the packages of a clone. */
import { appendFile, mkdir, readFile, readdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox } from '../docs/sandbox.js';
import { freeAddresses } from '../support/addresses.js';
import { databaseLibraries } from '../support/mapped-libraries.js';
import { REPOSITORY } from '../support/programs.js';

const BUNDLE = `node "${REPOSITORY}/libs/tools/dist/main.js" bundle`;

const manifest = (external: string[]) =>
  JSON.stringify({
    name: '@acme/shop',
    version: '2.1.0',
    type: 'module',
    microcluster: { main: 'out/app/daemon.js', assets: ['out/mail'], external },
  });

const FILES = {
  LICENSE: 'The license of the shop',
  'out/mail/welcome.txt': 'Welcome',
  'out/mail/footer.txt': 'Goodbye',
  'out/app/footer.cjs': `module.exports = require('node:fs').readFileSync(require('node:path').join(__dirname, '../mail/footer.txt'), 'utf8');`,
  'out/app/daemon.js': `
    import { readFileSync } from 'node:fs';
    import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    import { Module } from '@nestjs/common';
    import footer from './footer.cjs';

    const welcome = readFileSync(new URL('../mail/welcome.txt', import.meta.url), 'utf8');
    console.log(welcome, footer);
    class AppModule {}
    Module({ imports: [MicroclusterModule.forRoot({ version: '2.1.0' })] })(AppModule);
    await runDaemon(AppModule, { flags: true });`,
};

describe.each([
  { title: 'a bundled project', form: 'Bundling', external: [] },
  { title: 'a copied project', form: 'Copying', external: ['uqr'] },
  { title: 'a copy with bundled code', form: 'Copying', external: ['uqr'], omitsExtension: true },
])('$title', ({ form, external, omitsExtension }) => {
  let project: Sandbox;
  /** Has the bundle in a folder whose name has a space, and links to the launchers on its `PATH`. */
  let machine: Sandbox;
  let bundle: string;
  let printed: string;

  beforeAll(async () => {
    [project, machine] = await Promise.all([Sandbox.create(), Sandbox.empty()]);
    for (const [path, text] of Object.entries({ ...FILES, 'package.json': manifest(external) })) {
      await mkdir(dirname(join(project.directory, path)), { recursive: true });
      await writeFile(join(project.directory, path), text);
    }
    if (omitsExtension) {
      await writeFile(join(project.directory, 'out/app/setup.js'), '');
      await appendFile(join(project.directory, 'out/app/daemon.js'), "import './setup';");
    }
    bundle = join(machine.directory, 'my shop');
    const built = await project.run(
      `umask 077; ${BUNDLE} --out "$OUT"; mkdir "$OUT/../bin"; ln -s "$OUT"/bin/* "$OUT/../bin"`,
      { OUT: bundle },
    );
    if (built.code !== 0) throw new Error(built.output);
    printed = built.output;
  });

  afterAll(async () => {
    await project[Symbol.asyncDispose]();
    await machine[Symbol.asyncDispose]();
  });

  it('the build names the form and its reason', () => {
    const ownCode = omitsExtension ? 'Bundling your own code.*\\n' : '';
    expect(printed).toMatch(new RegExp(`^${form} the code.*, because .*\\n${ownCode}Wrote .*\\n$`));
  });

  it('the launchers run a member with its assets and the pinned engine', async () => {
    const [address = ''] = await freeAddresses(1);
    const env = { STATE_DIR: join(machine.directory, 'state') };
    const started = await machine.run(
      `shop > log 2>&1 & echo $! > pid
    shopctl waitready --timeout 2m && shopctl init n1 ${address} --bootstrap || { cat log; exit 1; }`,
      env,
    );
    expect(started.code, started.output).toBe(0);
    const pid = Number(await readFile(join(machine.directory, 'pid'), 'utf8'));
    expect(await databaseLibraries(pid)).toContain(
      `${bundle}/node_modules/@microcluster/engine-linux-${process.arch}/lib/libdqlite.so.0`,
    );

    // The signal reaches the daemon only if the launcher has replaced itself.
    process.kill(pid, 'SIGTERM');
    await machine.idle();
    const log = await readFile(join(machine.directory, 'log'), 'utf8');
    expect(log).toContain('Welcome Goodbye');
    expect(log).toContain('to=offline');
  });

  it('help and hints show the names of the programs', async () => {
    const { output } = await machine.run('shop --help; shopctl --help; shopctl --version');
    expect(output).toMatch(/^Usage: shop .*^Usage: shopctl .*^2\.1\.0$/ms);
    const hints = await machine.run(
      `grep -rhoE --include='*js' '(micro|shop)ctl (cluster|doctor|init|tokens)' "$BUNDLE" | sort --unique`,
      { BUNDLE: bundle },
    );
    expect(hints.output).toContain('shopctl doctor');
    expect(hints.output).not.toContain('microctl');
  });

  it('the bundle has the licenses', async () => {
    const files = await readdir(bundle, { recursive: true });
    expect(files).toContainEqual(expect.stringMatching(/engine-.*\/source\/dqlite-.*\.tar\.gz$/));
    expect(await readFile(join(bundle, 'licenses/shop.txt'), 'utf8')).toContain(FILES.LICENSE);
    const licenses = await readFile(join(bundle, 'licenses/third-party.txt'), 'utf8');
    expect(licenses).toMatch(/^ *GNU GENERAL PUBLIC LICENSE\n +Version 3/m);
    expect(licenses).toMatch(/a modified version of libdqlite 1\.[^]*dated \d{4}-/);
    for (const name of [
      '@nestjs/core',
      '@microcluster/nest',
      'commander',
      'koffi',
      'tar',
      ...external,
    ]) {
      expect(licenses).toMatch(
        new RegExp(`^${name} \\d.*\\n=+\\n\\n(?!The package contains)`, 'm'),
      );
    }
  });

  it('only a copy has more binaries than the one of koffi that it needs', async () => {
    const files = await readdir(bundle, { recursive: true });
    expect(files.filter((file) => file.endsWith('.node')).length > 1).toBe(form === 'Copying');
  });

  it('every user can read the bundle, whatever the umask of the build', async () => {
    const files = ['.', ...(await readdir(bundle, { recursive: true }))];
    const modes = await Promise.all(
      files.map(async (file) => (await stat(join(bundle, file))).mode),
    );
    expect(new Set(modes.map((mode) => (mode & 0o777).toString(8)))).toEqual(
      new Set(['644', '755']),
    );
  });

  it('an import that is not installed, or a secret among the assets, fails the build', async () => {
    const missing = await project.run(`echo "import 'absent';" > out/app/daemon.js; ${BUNDLE}`);
    expect(missing).toEqual({
      code: 1,
      output: 'Error: out/app/daemon.js imports absent, which is not installed.\n',
    });
    const secret = await project.run(
      `echo "import '@microcluster/nest';" > out/app/daemon.js; echo ${'0f'.repeat(32)} > out/mail/key; ${BUNDLE}`,
    );
    expect(secret.output).toMatch(/^Error: Cannot include .*key: it contains a cluster secret/m);
    expect((await readdir(project.directory)).filter((name) => name.includes('bundle'))).toEqual(
      [],
    );
  });
});
