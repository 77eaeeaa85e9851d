/** Downloads a file over HTTPS, directly or through the machine's proxy. */
import { writeFile } from 'node:fs/promises';
import { hasProgram, runOrThrow } from './run.mjs';

const TIMEOUT_SECONDS = 300;
/** In order of precedence. npm passes the settings of `.npmrc` to its scripts as `npm_config_*`. */
const PROXY_VARIABLES = [
  'https_proxy',
  'HTTPS_PROXY',
  'all_proxy',
  'ALL_PROXY',
  'npm_config_https_proxy',
  'npm_config_proxy',
];

/**
 * @type {(url: string, file: string) => Promise<void>}
 * @throws {Error} with the cause of the failure
 */
export async function download(url, file) {
  const variable = PROXY_VARIABLES.find((name) => process.env[name]);
  await (variable === undefined ? directly(url, file) : throughProxy(url, file, variable));
}

async function directly(url, file) {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_SECONDS * 1000) });
    if (!response.ok) throw new Error(`the server responded with status ${response.status}`);
    await writeFile(file, Buffer.from(await response.arrayBuffer()));
  } catch (error) {
    if (error.cause === undefined) throw error;
    // The message is only "fetch failed". If several addresses were tried, the cause has only a code.
    const reason = error.cause.message || error.cause.code;
    throw new Error(`${reason} (behind a proxy, set HTTPS_PROXY)`, { cause: error });
  }
}

/** Uses curl, because `fetch()` ignores proxies. curl also applies `NO_PROXY` and the machine's CAs. */
async function throughProxy(url, file, variable) {
  if (!(await hasProgram('curl'))) {
    throw new Error(`the proxy in ${variable} needs curl (on Ubuntu: sudo apt-get install curl)`);
  }
  // The address can contain a password, which an argument would show to other users.
  const env = { ...process.env, https_proxy: process.env[variable] };
  const options = ['--fail', '--location', '--silent', '--show-error', '--connect-timeout', '30'];
  const args = [...options, '--max-time', String(TIMEOUT_SECONDS), '--output', file, url];
  await runOrThrow('curl', args, { env }).catch((cause) => {
    const reason = cause.message.split('\n').slice(1).join(' ');
    throw new Error(`${reason} (with the proxy in ${variable})`, { cause });
  });
}
