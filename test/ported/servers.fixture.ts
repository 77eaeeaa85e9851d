/** Real PostgreSQL, MySQL and MariaDB servers on the loopback interface. Install them with `node scripts/ci-tools.mjs`. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chown, cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { DataSource } from 'typeorm';
import { unprivilegedAccount } from '../../scripts/bench/postgres.mjs';
import { ciTool } from '../support/ci-tool.js';
import { eventually } from '../support/eventually.js';

export type ServerType = 'postgres' | 'mysql';

const TIMEOUT_MS = 150_000;
const run = promisify(execFile);
const POSTGRES = (await ciTool('postgres')) ?? '';
const MYSQLD = (await ciTool('mysqld')) ?? '';
const MARIADBD = (await ciTool('mariadbd')) ?? '';

/** Skip the tests if this is false. */
export const SERVERS_ARE_INSTALLED = [POSTGRES, MYSQLD, MARIADBD].every((it) => it !== '');

/** `stopSignal` ends a server at once. SIGKILL would leak PostgreSQL's shared memory. */
const TYPES = {
  postgres: { user: 'postgres', stopSignal: 'SIGQUIT', initialize: initializePostgres },
  mysql: { user: 'root', stopSignal: 'SIGKILL', initialize: initializeMysql },
  mariadb: { user: 'root', stopSignal: 'SIGKILL', initialize: initializeMariadb },
} as const;

/**
 * A server in the time zone that this process has when the server starts.
 *
 * @example
 * await using server = await DatabaseServer.start('postgres');
 * const source = new DataSource({ type: server.type, url: await server.createDatabase(), entities });
 */
export class DatabaseServer implements AsyncDisposable {
  private readonly password = randomBytes(16).toString('hex');
  private child: ChildProcess | undefined;
  private databases = 0;
  private log = '';

  private constructor(
    readonly type: keyof typeof TYPES,
    private readonly address: string,
    private readonly folder: string,
  ) {}

  static async start(type: keyof typeof TYPES): Promise<DatabaseServer> {
    const address = await freeAddress();
    const server = new DatabaseServer(type, address, await mkdtemp(join(tmpdir(), `${type}-`)));
    try {
      await server.spawn();
      await eventually('a connection', TIMEOUT_MS, () =>
        server.execute(server.adminDatabase, 'SELECT 1'),
      );
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw new Error(`${type} did not start: ${String(error)}\n${server.log}`, { cause: error });
    }
  }

  /** Creates an empty database, and returns its URL. */
  async createDatabase(): Promise<string> {
    const name = `test${++this.databases}`;
    await this.execute(this.adminDatabase, `CREATE DATABASE ${name}`);
    if (this.type === 'postgres') {
      await this.execute(name, 'CREATE EXTENSION citext; CREATE EXTENSION "uuid-ossp"');
    }
    return this.urlOf(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.child?.kill(TYPES[this.type].stopSignal)) {
      await once(this.child, 'exit', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    }
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  private get adminDatabase(): string {
    return this.type === 'postgres' ? 'postgres' : 'mysql';
  }

  private async spawn(): Promise<void> {
    const { initialize, stopSignal } = TYPES[this.type];
    const command = await initialize(this.folder, this.password);
    const port = `--port=${this.address.split(':')[1]}`;
    // The kernel stops the server if this process is killed.
    this.child = spawn('setpriv', [`--pdeathsig=${stopSignal}`, ...command, port], {
      ...optionsIn(this.folder),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.child.stderr?.on('data', (text: Buffer) => {
      this.log = (this.log + text.toString()).slice(-2000);
    });
    await once(this.child, 'spawn');
  }

  private urlOf(database: string): string {
    return `${this.type}://${TYPES[this.type].user}:${this.password}@${this.address}/${database}`;
  }

  private async execute(database: string, sql: string): Promise<void> {
    // MySQL needs its key for an account's first login. After that, the URL is enough.
    const extra =
      this.type === 'mysql'
        ? { serverPublicKey: await readFile(join(this.folder, 'data/public_key.pem')) }
        : {};
    const source = await new DataSource({
      type: this.type,
      url: this.urlOf(database),
      extra,
    }).initialize();
    await source.query(sql).finally(() => source.destroy());
  }
}

function optionsIn(folder: string): { cwd: string; env: NodeJS.ProcessEnv } {
  return { cwd: folder, env: { PATH: process.env['PATH'], TZ: process.env['TZ'], TMPDIR: folder } };
}

/** Creates the data directory, and returns the arguments with which `setpriv` starts the server. */
async function initializePostgres(folder: string, password: string): Promise<string[]> {
  // An unprivileged account cannot read root's cache.
  await cp(join(POSTGRES, '../..'), join(folder, 'tool'), {
    recursive: true,
    verbatimSymlinks: true,
  });
  await writeFile(join(folder, 'password'), password);
  const account = await unprivilegedAccount();
  if (account) await chown(folder, account.uid, account.gid);
  const user = account
    ? [`--reuid=${account.uid}`, `--regid=${account.gid}`, '--clear-groups']
    : [];
  const access = ['--username=postgres', '--auth=scram-sha-256', '--pwfile=password'];
  const initdb = ['tool/bin/initdb', '-D', 'data', '--no-sync', '--locale=C.UTF-8', ...access];
  await run('setpriv', [...user, ...initdb], { ...optionsIn(folder), timeout: TIMEOUT_MS });
  const network = ['--listen_addresses=127.0.0.1', '--unix_socket_directories='];
  return [...user, 'tool/bin/postgres', '-D', 'data', '--fsync=off', ...network];
}

/** Like {@link initializePostgres}. All settings that affect results are the defaults. */
async function initializeMysql(folder: string, password: string): Promise<string[]> {
  const flags = [
    '--no-defaults',
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
    `--basedir=${join(MYSQLD, '../..')}`,
    `--datadir=${join(folder, 'data')}`,
    // conda-forge's build has other defaults than MySQL's own.
    '--character-set-server=utf8mb4',
    '--collation-server=utf8mb4_0900_ai_ci',
    '--skip-log-bin',
    '--innodb-flush-method=nosync',
    '--innodb-flush-log-at-trx-commit=0',
    '--innodb-doublewrite=OFF',
    '--performance-schema=OFF',
  ];
  await run(MYSQLD, [...flags, '--initialize-insecure'], {
    ...optionsIn(folder),
    timeout: TIMEOUT_MS,
  });
  const script = join(folder, 'init.sql');
  await writeFile(script, `ALTER USER root@localhost IDENTIFIED BY '${password}';\n`);
  const network = ['--bind-address=127.0.0.1', '--mysqlx=OFF', '--socket=mysql.sock'];
  return [MYSQLD, ...flags, `--init-file=${script}`, ...network];
}

/** Like {@link initializeMysql}. It runs the scripts of `mariadb-install-db`, which would need the client's programs. */
async function initializeMariadb(folder: string, password: string): Promise<string[]> {
  const base = join(MARIADBD, '../../root/usr');
  const flags = [
    '--no-defaults',
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
    `--basedir=${base}`,
    `--datadir=${join(folder, 'data')}`,
    '--character-set-server=utf8mb4',
    '--innodb-flush-log-at-trx-commit=0',
  ];
  const scripts = ['mysql_system_tables.sql', 'mysql_system_tables_data.sql'].map((name) =>
    readFile(join(base, 'share/mysql', name), 'utf8'),
  );
  const input = ['CREATE DATABASE mysql;', 'USE mysql;', ...(await Promise.all(scripts))];
  await mkdir(join(folder, 'data'));
  const bootstrap = run(MARIADBD, [...flags, '--bootstrap'], {
    ...optionsIn(folder),
    timeout: TIMEOUT_MS,
  });
  bootstrap.child.stdin?.end(input.join('\n'));
  await bootstrap;
  const script = join(folder, 'init.sql');
  const accounts = ['localhost', '127.0.0.1'].map(
    (it) => `root@'${it}' IDENTIFIED BY '${password}'`,
  );
  await writeFile(script, `ALTER USER ${accounts.join(', ')};\n`);
  const network = ['--bind-address=127.0.0.1', `--socket=${join(folder, 'mysql.sock')}`];
  return [MARIADBD, ...flags, `--init-file=${script}`, ...network];
}
