/** A generated project on macOS, which is imitated, and on Linux without the engine for its architecture. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { blocksBelow } from '../docs/document.js';
import { likeMacOs } from '../support/like-macos.js';
import { REPOSITORY } from '../support/programs.js';
import { GeneratedProject } from './generated-project.js';

const OTHER_ARCH = process.arch === 'x64' ? 'arm64' : 'x64';
const ENV = { NO_COLOR: '1', npm_config_prefer_offline: 'true', CLONE: REPOSITORY };
/** Installing it would compile it. */
const LINK_SQLITE3 = 'ln -s "$CLONE/node_modules/sqlite3" node_modules';

async function run(project: GeneratedProject, script: string, env = {}): Promise<string> {
  const { code, output } = await project.run(script, { ...ENV, ...env });
  expect(code, output).toBe(0);
  return output;
}

/** Shell commands that run npm as on another machine. */
function npmAs(platform: string, arch: string, args: string): string {
  const values = JSON.stringify({ platform: { value: platform }, arch: { value: arch } });
  return `echo 'Object.defineProperties(process, ${values})' > ../as.cjs
    node --require ../as.cjs "$(realpath "$(command -v npm)")" ${args} --ignore-scripts`;
}

describe('on macOS', () => {
  it('a project from Linux installs', async () => {
    await using project = await GeneratedProject.installed();

    const output = await run(project, `${npmAs('darwin', 'arm64', 'ci')}; ls node_modules/@*`);

    expect(output).toContain('koffi-darwin-arm64');
    expect(output).not.toContain('engine-linux');
  });

  it("the workflow's commands pass, and the test of three members says why it is skipped", async () => {
    await using project = await GeneratedProject.installed();
    const { jobs } = parse(await readFile(join(REPOSITORY, '.github/workflows/ci.yml'), 'utf8'));
    const steps: string[] = jobs.macos.steps.slice(-2).map((step) => step.run);
    await project.write(
      'test/size.spec.ts',
      `import { TestCluster } from '@microcluster/testing';
      import { expect, it } from 'vitest';
      import { AppModule } from '../src/app.module.js';
      it('defaults to one member, and rejects more', async () => {
        const file = new URL('../dist/app.module.js', import.meta.url);
        expect(await TestCluster.use({ file, export: 'AppModule' }, {}, async (it) => it.members.length)).toBe(1);
        await expect(TestCluster.create(AppModule, { members: 2 })).rejects.toThrow('needs Linux');
      });`,
    );

    const output = await run(
      project,
      `${LINK_SQLITE3}
      RUNNER_TEMP=$(dirname "$PWD")
      # As long as the real path of the temporary folder on macOS.
      export TMPDIR=$(printf '%-56s' "$RUNNER_TEMP/" | tr ' ' t)
      mkdir "$TMPDIR"
      ${steps.join('').replace('npm ci\n', '')}`,
      likeMacOs(),
    );

    expect(output).toMatch(/Several members need Linux.*1 skipped/s);
  });

  it('a clone generates a project with the embedded engine, which gets the pinned engine on Linux', async () => {
    await using project = await GeneratedProject.madeBy(
      'node "$CLONE/libs/create/dist/main.js" notes --no-install > log',
      { ...ENV, ...likeMacOs() },
    );
    const onLinux = { NODE_OPTIONS: '', npm_config_ignore_scripts: 'true' };
    const [update] = await blocksBelow(
      'docs/develop/update-the-framework.md',
      '## Install the packages',
    );
    expect(await project.read('../log')).toMatch(/Warning: .* no engine .*--save-optional/);
    expect(await project.read('package.json')).toMatch(/^(?!.*engine-linux).*"sqlite3": "/s);

    const output = await run(
      project,
      `${npmAs('darwin', 'arm64', 'install')}
      ${update.text.replace('/path/to/the/clone', '"$CLONE"')}
      # As the Dockerfile does.
      npm pkg delete devDependencies.sqlite3
      npm ci
      test ! -e node_modules/sqlite3
      npm run bundle`,
      onLinux,
    );

    expect(output).toMatch(/Bundling the code.*Wrote bundle/s);
  });

  it('a second setup of a clone waits for the first', async () => {
    await using project = await GeneratedProject.uninstalled();
    await project.write(
      'lock.mjs',
      `import { withLock } from '${REPOSITORY}/libs/engine/support/lock.mjs';
      let second;
      const first = () => new Promise((release) => {
        second = withLock('.', async () => console.log('second'), release);
      }).then(() => console.log('first'));
      await withLock('.', first, console.log);
      await second;`,
    );

    expect(await run(project, 'TMPDIR=$PWD node lock.mjs', likeMacOs())).toBe('first\nsecond\n');
  });
});

describe('on Linux', () => {
  it('a project with only the other engine installs, but neither ships nor skips a test', async () => {
    await using project = await GeneratedProject.installed();
    await run(
      project,
      `sed --in-place '/engine-linux/,/^    }/s/"${process.arch}"/"${OTHER_ARCH}"/' package-lock.json
      npm ci
      test ! -e node_modules/@microcluster/engine-linux-${process.arch}
      npm pkg set author="A <a@example.com>"
      ${LINK_SQLITE3}`,
    );

    for (const command of ['bundle', 'deb']) {
      expect(await project.run(`npm run ${command}`)).toEqual({
        code: 1,
        output: expect.stringMatching(/The pinned engine is not installed.*--save-optional/),
      });
    }
    expect(await run(project, 'ls')).not.toMatch(/bundle|\.deb/);
    const tests = await project.run('npm test -- notes', ENV);
    expect(tests).toEqual({
      code: 1,
      output: expect.stringContaining('Cannot load the pinned engine (it is not installed)'),
    });
  });

  it('a project without its optional dependencies does not ship', async () => {
    await using project = await GeneratedProject.installed();

    const { code, output } = await project.run('npm ci --omit=optional; npm run bundle', ENV);

    expect(code, output).toBe(1);
    expect(output).toMatch(/^Error: .*optional/m);
    expect(await run(project, 'ls')).not.toContain('bundle');
  });

  it('a project with the engine of another release does not ship', async () => {
    await using project = await GeneratedProject.installed();

    const { code, output } = await project.run(
      `library=$(echo node_modules/@microcluster/engine-*/lib/libdqlite.so.0)
      rm $library
      echo 'int microcluster_engine_revision(void) { return 1; }' | cc -shared -xc - -o $library
      npm run bundle`,
      ENV,
    );

    expect(code, output).toBe(1);
    expect(output).toMatch(/^Error: Cannot load the pinned engine .* has revision 1, but/m);
  });
});
