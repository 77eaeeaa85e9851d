/** Runs Debian's PostgreSQL: a primary and two standbys, either of which confirms each commit. */
import { execFile as execFileWithCallback, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, openSync, readFileSync, readdirSync } from 'node:fs';
import { appendFile, chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freeAddresses } from '../demo/ports.mjs';
import { waitFor } from '../demo/wait.mjs';
import { tail } from '../../libs/engine/support/run.mjs';
import { LOOPBACK } from './networks.mjs';

const execFile = promisify(execFileWithCallback);

const VERSIONS = '/usr/lib/postgresql';
const TIMEOUT_MS = 60_000;
const STANDBYS = ['standby1', 'standby2'];
/** `initdb` admits only loopback. */
const ACCESS_RULES = ['all', 'replication'].map(
  (database) => `host ${database} all samenet scram-sha-256\n`,
);
const SETTINGS = {
  unix_socket_directories: '',
  max_connections: 400,
  fsync: 'on',
  synchronous_commit: 'on',
  // Like a Raft quorum of three: a commit is on the primary's disk and on that of the faster standby.
  synchronous_standby_names: `ANY 1 (${STANDBYS.join(', ')})`,
};

/** @returns {string | undefined} the folder with the programs of the newest installed version */
export function findPostgres() {
  return (existsSync(VERSIONS) ? readdirSync(VERSIONS) : [])
    .toSorted((a, b) => Number(b) - Number(a))
    .map((version) => join(VERSIONS, version, 'bin'))
    .find((programs) => existsSync(join(programs, 'postgres')));
}

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {string} programs see {@link findPostgres}
 * @param {readonly import('./networks.mjs').Machine[]} [machines] for the primary and the two standbys
 * @returns {Promise<{url: string, urls: string[], version: string, pids: number[], close: () => void}>}
 *   `url` is the primary's, and `urls` has one for each machine; `pids` are the three servers, which start a child
 *   process for each connection
 */
export async function startPostgres(directory, programs, machines = LOOPBACK.machines) {
  const [primary, ...standbyMachines] = machines;
  const folder = join(directory, `postgres-${randomBytes(4).toString('hex')}`);
  const password = randomBytes(16).toString('hex');
  const passwordFile = join(folder, 'password');
  await mkdir(folder, { mode: 0o700 });
  await writeFile(passwordFile, password);
  const account = await unprivilegedAccount();
  if (account !== undefined) {
    await chmod(directory, 0o711);
    for (const path of [folder, passwordFile]) await chown(path, account.uid, account.gid);
  }
  const [port, ...standbyPorts] = (await freeAddresses(3)).map((address) => address.split(':')[1]);
  const env = {
    PATH: process.env.PATH,
    PGHOST: primary.host,
    PGPORT: port,
    PGUSER: 'postgres',
    PGPASSWORD: password,
  };
  const options = { cwd: folder, env };
  // Entering a machine needs privileges, so the user changes afterwards. SIGQUIT stops a server if this process
  // is killed: it would otherwise keep its network namespace alive.
  const asAccount =
    account === undefined
      ? []
      : [
          'setpriv',
          `--reuid=${account.uid}`,
          `--regid=${account.gid}`,
          '--clear-groups',
          '--pdeathsig=QUIT',
        ];
  const commandOn = ({ prefix }, program, args) => {
    const [command, ...rest] = [...prefix, ...asAccount, join(programs, program), ...args];
    return [command, rest];
  };
  const call = (program, ...args) =>
    execFile(...commandOn(primary, program, args), { ...options, timeout: TIMEOUT_MS });
  const query = async (sql) => (await call('psql', '-XAtc', sql)).stdout.trim();

  const logFile = join(folder, 'servers.log');
  const servers = new Map();
  const start = (name, machine, ownPort) => {
    const settings = Object.entries({
      ...SETTINGS,
      listen_addresses: machine.host,
      port: ownPort,
      cluster_name: name,
    });
    const flags = settings.map(([setting, value]) => `--${setting}=${value}`);
    const log = openSync(logFile, 'a');
    const child = spawn(...commandOn(machine, 'postgres', ['-D', name, ...flags]), {
      ...options,
      detached: true,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    servers.set(name, child.pid);
  };
  // Synchronous, so that it can run at exit, before `openScratch()` sends SIGKILL, which would leak shared memory.
  const close = () => {
    process.off('exit', close);
    for (const name of servers.keys()) {
      const args = ['stop', '-D', name, '--mode=immediate'];
      spawnSync(join(programs, 'pg_ctl'), args, { ...options, ...account, timeout: TIMEOUT_MS });
    }
  };
  process.prependListener('exit', close);

  try {
    const access = ['--username=postgres', '--auth=scram-sha-256', `--pwfile=${passwordFile}`];
    await call('initdb', '-D', 'primary', '--no-sync', '--no-locale', '--encoding=UTF8', ...access);
    await appendFile(join(folder, 'primary', 'pg_hba.conf'), ACCESS_RULES.join(''));
    start('primary', primary, port);
    const version = await waitFor('PostgreSQL accepts connections', TIMEOUT_MS, () =>
      query('SHOW server_version'),
    );
    for (const [at, name] of STANDBYS.entries()) {
      await call(
        'pg_basebackup',
        '-D',
        name,
        '--write-recovery-conf',
        '--checkpoint=fast',
        '--no-sync',
      );
      start(name, standbyMachines[at], standbyPorts[at]);
    }
    await waitFor('both standbys are synchronous', TIMEOUT_MS, async () => {
      const count = await query(
        `SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'`,
      );
      return Number(count) === STANDBYS.length ? true : undefined;
    });
    const urls = [port, ...standbyPorts].map(
      (ownPort, at) => `postgres://postgres:${password}@${machines[at].host}:${ownPort}/postgres`,
    );
    return {
      url: urls[0],
      urls,
      version: version.split(' ')[0],
      pids: [...servers.values()],
      close,
    };
  } catch (error) {
    close();
    const log = existsSync(logFile) ? tail(readFileSync(logFile, 'utf8')) : '';
    throw new Error(`PostgreSQL did not start: ${error.message}\n${log}`, { cause: error });
  }
}

/** PostgreSQL refuses to run as root. Returns undefined for any other user. */
export async function unprivilegedAccount() {
  if (process.getuid() !== 0) return undefined;
  const idOf = async (flag) =>
    Number((await execFile('id', [flag, 'nobody'], { timeout: TIMEOUT_MS })).stdout);
  return { uid: await idOf('-u'), gid: await idOf('-g') };
}
