import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { download } from './download.mjs';
import { temporaryFolder } from './folder.fixture.js';
import { hasProgram, runOrThrow } from './run.mjs';

/** Only the proxy can reach this host. */
const SOURCE = 'https://sources.invalid/release.tar.gz';
const CREDENTIALS = 'jane:secret';

let file: string;

beforeEach(async () => {
  for (const name of Object.keys(process.env).filter((name) => /proxy$/i.test(name))) {
    vi.stubEnv(name, undefined);
  }
  file = join(await temporaryFolder(), 'release.tar.gz');
});
afterEach(() => void vi.unstubAllEnvs());

async function listen(server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return server.address().port;
}

/** Starts a server that redirects, as the permanent addresses do, and a proxy for it. Returns the proxy's address. */
async function startProxy(): Promise<string> {
  const cwd = await temporaryFolder();
  const request =
    'req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=sources.invalid';
  await runOrThrow('openssl', request.split(' '), { cwd });
  vi.stubEnv('CURL_CA_BUNDLE', join(cwd, 'cert'));
  const keyPair = {
    key: await readFile(join(cwd, 'key')),
    cert: await readFile(join(cwd, 'cert')),
  };
  const port = await listen(
    createServer(keyPair, ({ url }, response) =>
      url === '/moved'
        ? response.end('source')
        : response.writeHead(302, { location: '/moved' }).end(),
    ),
  );
  const proxy = createProxy().on('connect', ({ headers }, socket) => {
    socket.on('error', () => {});
    if (headers['proxy-authorization'] !== `Basic ${btoa(CREDENTIALS)}`) {
      return socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    }
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(connect(port, '127.0.0.1').on('error', () => {})).pipe(socket);
  });
  return `127.0.0.1:${await listen(proxy)}`;
}

describe.runIf((await hasProgram('curl')) && (await hasProgram('openssl')))('a proxy', () => {
  it.each(['HTTPS_PROXY', 'https_proxy', 'npm_config_https_proxy'])(
    'is used if %s names it',
    async (variable) => {
      vi.stubEnv(variable, `http://${CREDENTIALS}@${await startProxy()}`);

      await download(SOURCE, file);

      expect(await readFile(file, 'utf8')).toBe('source');
    },
  );

  it('is named in the error, without its password', async () => {
    vi.stubEnv('HTTPS_PROXY', `http://jane:mistyped@${await startProxy()}`);

    const { message } = await download(SOURCE, file).catch((error) => error);

    expect(message).toMatch(/407.*with the proxy in HTTPS_PROXY/);
    expect(message).not.toContain('mistyped');
  });
});

it('says that a proxy needs curl', async () => {
  vi.stubEnv('HTTPS_PROXY', 'http://127.0.0.1:1');
  vi.stubEnv('PATH', await temporaryFolder());

  await expect(download(SOURCE, file)).rejects.toThrow('the proxy in HTTPS_PROXY needs curl');
});

it('reports the cause of a failed direct download', async () => {
  const server = createProxy();
  const port = await listen(server);
  await once(server.close(), 'close');

  await expect(download(`https://127.0.0.1:${port}/`, file)).rejects.toThrow(
    /ECONNREFUSED.*set HTTPS_PROXY/,
  );
});
