/** Downloads files with apt into a private folder. This needs no root and changes nothing on the machine. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, runOrThrow } from './run.mjs';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const DEBIAN_SUITE = /^(?:(?:old)*stable|testing|unstable|sid)$/;
const NETWORK_OPTIONS = ['-o', 'Acquire::Retries=2', '-o', 'Acquire::http::Timeout=30'];
/** The machine's hooks act on the machine. Docker's would delete the packages that another apt is installing. */
const WITHOUT_HOOKS = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success']
  .map((hook) => `#clear APT::Update::${hook};\n`)
  .join('');

/**
 * The Debian archive that apt on this machine is configured with.
 *
 * @returns {Promise<string>} its URI, with a trailing slash
 * @throws {Error} on a machine that does not run Debian
 */
export async function debianArchive() {
  const release = await readFile('/etc/os-release', 'utf8').catch(() => '');
  if (!/^ID="?debian"?$/m.test(release)) throw new Error('this machine does not run Debian');
  const codename = /^VERSION_CODENAME="?(\w+)/m.exec(release)?.[1];
  const format = ['--no-release-info', '--format', '$(REPO_URI) $(RELEASE) $(COMPONENT)'];
  const targets = await runOrThrow('apt-get', ['indextargets', ...format]);
  const archives = targets
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, suite]) => suite === codename || DEBIAN_SUITE.test(suite))
    .filter(([, , component]) => component === 'main')
    .map(([uri]) => uri);
  // Other vendors name their suites after Debian's, and Debian's mirrors end in /debian/.
  const archive = archives.find((uri) => uri.endsWith('/debian/')) ?? archives[0];
  if (archive === undefined) throw new Error('apt is not configured with a Debian archive');
  return archive;
}

/** Downloads one file with apt's transports, so that apt's proxies and credentials apply. */
export async function downloadWithApt(uri, file) {
  await runOrThrow('/usr/lib/apt/apt-helper', [...NETWORK_OPTIONS, 'download-file', uri, file]);
}

/** An apt with its own package lists. It verifies signatures as the machine's apt does. */
export class PrivateApt {
  #folder;
  #options;

  /**
   * Fetches the package lists into `folder`.
   *
   * @param {string} folder
   * @param {string} [suite] one suite of the machine's Debian archive.
   *   Default: the sources that the machine is configured with
   * @returns {Promise<PrivateApt>}
   */
  static async open(folder, suite) {
    await mkdir(join(folder, 'lists', 'partial'), { recursive: true });
    await mkdir(join(folder, 'cache'), { recursive: true });
    const settings = [
      `Dir::State::Lists=${join(folder, 'lists')}`,
      `Dir::Cache=${join(folder, 'cache')}`,
      'Acquire::Languages=none',
      'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false',
    ];
    if (suite !== undefined) {
      const list = join(folder, 'sources.list');
      const key = existsSync(KEYRING) ? `[signed-by=${KEYRING}] ` : '';
      await writeFile(list, `deb ${key}${await debianArchive()} ${suite} main\n`);
      settings.push(`Dir::Etc::SourceList=${list}`, 'Dir::Etc::SourceParts=/dev/null');
    }
    const config = join(folder, 'apt.conf');
    await writeFile(config, WITHOUT_HOOKS);
    const apt = new PrivateApt();
    apt.#folder = folder;
    apt.#options = [
      '-c',
      config,
      ...NETWORK_OPTIONS,
      ...settings.flatMap((setting) => ['-o', setting]),
    ];
    // An unrelated source of the machine may be unreachable. A download then reports what is missing.
    await (suite === undefined ? run : runOrThrow)('apt-get', [...apt.#options, 'update']);
    return apt;
  }

  /** Downloads binary packages, without their dependencies, and unpacks them into `target`. */
  async unpack(packages, target) {
    await this.#run('apt-get', ['download', ...packages]);
    await this.#extract(target);
  }

  /** Like {@link unpack}, but also unpacks the dependencies that are not installed on this machine. */
  async unpackWithDependencies(packages, target) {
    const download = ['--download-only', '--reinstall', '--no-install-recommends', '--yes'];
    const here = ['-o', `Dir::Cache::Archives=${this.#folder}`, '-o', 'Debug::NoLocking=true'];
    await this.#run('apt-get', ['install', ...download, ...here, ...packages]);
    await this.#extract(target);
  }

  async #extract(target) {
    await mkdir(target, { recursive: true });
    for (const name of (await readdir(this.#folder)).filter((each) => each.endsWith('.deb'))) {
      const file = join(this.#folder, name);
      await runOrThrow('dpkg-deb', ['--extract', file, target]);
      await rm(file);
    }
  }

  #run(command, args) {
    return runOrThrow(command, [...this.#options, ...args], { cwd: this.#folder });
  }
}
