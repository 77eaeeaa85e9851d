import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const VARIABLES = { MICROCLUSTER_METRICS: '127.0.0.1:9464', MICROCLUSTER_LOG_FORMAT: 'json' };

/** Creates a daemon, which exits before it listens. Returns the variables that its warnings name. */
async function reportedWith(options: object): Promise<string[]> {
  const stateDir = await mkdtemp(path.join(tmpdir(), 'unread-'));
  onTestFinished(() => rm(stateDir, { recursive: true }));
  const program = `
    import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    const module = { module: class App {}, imports: [MicroclusterModule.forRoot({ version: '1' })] };
    await runDaemon(module, { ...${JSON.stringify(options)}, configure: () => process.exit(0) });`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '--eval', program],
    { env: { ...process.env, ...VARIABLES, STATE_DIR: stateDir }, cwd: import.meta.dirname },
  );
  const warnings = stdout.split('\n').filter((line) => line.includes('setting-ignored'));
  return Object.keys(VARIABLES).filter((name) => warnings.some((line) => line.includes(name)));
}

it.each([
  [{}, Object.keys(VARIABLES)],
  [{ flags: true }, []],
  [{ flags: { options: { '--metrics': "the program's own flag" } } }, ['MICROCLUSTER_METRICS']],
])('a daemon with the options %j warns about %j', async (options, reported) => {
  expect(await reportedWith(options)).toEqual(reported);
});
