/** Runs the publishing script against a loopback registry that, like npm's, accepts a version before it serves it. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { REPOSITORY } from '../support/programs.js';

const TIMEOUT_MS = 120_000;
const ARM64 = 'engine-linux-arm64';
const X64 = 'engine-linux-x64';
const LIBRARIES = ['dqlite', 'nest', 'cli', 'console', 'services', 'testing', 'tools', 'create'];
const STAGED = 'Cannot publish over previously staged version "9.9.9".';
const NOT_SAVED = 'Failed to save packument.';
const OTP = '123456';

interface Scenario {
  /** The packages of an earlier run. */
  readonly accepted?: readonly string[];
  /** How many lookups miss a package after it was accepted. */
  readonly misses?: Record<string, number>;
  /** Runs the script in a terminal, and requires a one-time password. */
  readonly hasSecondFactor?: boolean;
}

/** The upload of `dqlite` fails, which ends the run. Returns what the registry had accepted and served by then. */
async function publish({ accepted: earlier, misses = {}, hasSecondFactor }: Scenario) {
  const accepted = new Set(earlier);
  const served = new Set<string>();
  const server = createServer((request, response) => {
    const name = decodeURIComponent(request.url).replace('/@microcluster/', '');
    const send = (status: number, body: object, headers = {}) =>
      response.writeHead(status, headers).end(JSON.stringify(body));
    request.resume().on('end', () => {
      if (request.method === 'GET') {
        if (!accepted.has(name) || misses[name]-- > 0) return send(404, {});
        served.add(name);
        const versions = { '9.9.9': manifestOf(name) };
        return send(200, { 'dist-tags': { latest: '9.9.9' }, versions });
      }
      if (hasSecondFactor && request.headers['npm-otp'] !== OTP) {
        return send(401, {}, { 'www-authenticate': 'OTP' });
      }
      if (accepted.has(name)) return send(409, { error: STAGED });
      if (name === 'dqlite') return send(409, { error: NOT_SAVED });
      accepted.add(name);
      return send(200, {});
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const registry = `//127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const cwd = await createRelease();
  await writeFile(join(cwd, 'npmrc'), `${registry}:_authToken=unused\nupdate-notifier=false\n`);

  const command = `node "$CLONE/scripts/publish.mjs" --from "$PWD" --tag v9.9.9 --registry http:${registry}`;
  const [program, ...args] = hasSecondFactor
    ? ['script', '--quiet', '--return', '--command', command, '/dev/null']
    : ['sh', '-c', `exec ${command} 2>&1`];
  const env = {
    PATH: process.env['PATH'],
    HOME: cwd,
    CLONE: REPOSITORY,
    npm_config_userconfig: join(cwd, 'npmrc'),
  };
  const child = spawn(program, args, { cwd, env, timeout: TIMEOUT_MS });
  let output = '';
  let prompts = 0;
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text;
    for (; prompts < output.split('Enter OTP:').length - 1; prompts++)
      child.stdin.write(`${OTP}\n`);
  });
  const [code] = await once(child, 'close');
  return { code, output, accepted: [...accepted], served: [...served] };
}

function manifestOf(name: string) {
  return { name: `@microcluster/${name}`, version: '9.9.9', repository: 'https://example.org/a/b' };
}

async function createRelease(): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), 'publish-'));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  await mkdir(join(cwd, 'package'));
  for (const name of [ARM64, X64, ...LIBRARIES]) {
    await writeFile(join(cwd, 'package/package.json'), JSON.stringify(manifestOf(name)));
    execFileSync('tar', ['-czf', `microcluster-${name}-9.9.9.tgz`, 'package'], { cwd });
  }
  return cwd;
}

it(
  'skips an accepted version, waits until both engines are served, and fails on another conflict',
  async () => {
    const result = await publish({ accepted: [ARM64], misses: { [ARM64]: 3, [X64]: 1 } });

    expect(result).toMatchObject({ code: 1, served: [ARM64, X64] });
    expect(result.output).toContain(`${ARM64} 9.9.9 is already published`);
    expect(result.output).toContain(NOT_SAVED);
  },
  TIMEOUT_MS,
);

it(
  'lets npm prompt for a second factor in a terminal',
  async () => {
    const { accepted, output } = await publish({ hasSecondFactor: true });

    expect(accepted, output).toEqual([ARM64, X64]);
  },
  TIMEOUT_MS,
);
