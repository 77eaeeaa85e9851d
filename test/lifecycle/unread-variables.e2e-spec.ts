import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { environmentFile, serviceUnit } from '../../libs/tools/src/deb/service-files.js';

const VARIABLES = { MICROCLUSTER_METRICS: '127.0.0.1:9464', MICROCLUSTER_LOG_FORMAT: 'json' };

/** Creates a daemon, which exits before it listens. Returns the variables that its warnings name. */
async function reportedWith(options: object, variables: object = VARIABLES): Promise<string[]> {
  const stateDir = await mkdtemp(path.join(tmpdir(), 'unread-'));
  onTestFinished(() => rm(stateDir, { recursive: true }));
  const program = `
    import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    const module = { module: class App {}, imports: [MicroclusterModule.forRoot({ version: '1' })] };
    await runDaemon(module, { ...${JSON.stringify(options)}, configure: () => process.exit(0) });`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '--eval', program],
    { env: { ...process.env, ...variables, STATE_DIR: stateDir }, cwd: import.meta.dirname },
  );
  const warnings = stdout.split('\n').filter((line) => line.includes('setting-ignored'));
  return Object.keys(variables).filter((name) => warnings.some((line) => line.includes(name)));
}

it.each([
  [{}, Object.keys(VARIABLES)],
  [{ flags: true }, []],
  [{ flags: { options: { '--metrics': "the program's own flag" } } }, ['MICROCLUSTER_METRICS']],
])('a daemon with the options %j warns about %j', async (options, reported) => {
  expect(await reportedWith(options)).toEqual(reported);
});

it.each([
  ['', []],
  ['MICROCLUSTER_METRICS=0.0.0.0:9464', ['MICROCLUSTER_METRICS']],
])(
  'a Debian package without flags, with the added line %j, warns about %j',
  async (added, reported) => {
    const files = serviceUnit('notes') + environmentFile('notes') + added;
    const lines = files.matchAll(/^(?:Environment=)?(MICROCLUSTER_\w+)=(.*)$/gm);
    const variables = Object.fromEntries(Array.from(lines, (match) => match.slice(1)));

    expect(variables).toHaveProperty('MICROCLUSTER_LOG_FORMAT');
    expect(await reportedWith({}, variables)).toEqual(reported);
  },
);
