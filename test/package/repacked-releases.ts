/** Makes releases of one built package by repacking it, which takes a fraction of the time of a build. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { join } from 'node:path';
import { writeUpdateFile } from '../../libs/tools/src/update/write-update-file.js';
import { debianArchitecture } from '../../libs/tools/src/deb/dpkg.js';
import { GeneratedProject } from './generated-project.js';

export const FIRST_VERSION = '0.1.0';
/** The repacked releases link to this copy of Node, which would be most of their size. */
export const SHARED_NODE = '/opt/node';

export interface ReleaseOptions {
  /** Shell commands that change the package's files. They must replace a file instead of writing to it. */
  readonly change?: string;
  /** Shell commands that run instead of the daemon's launcher, which is `$daemon`. */
  readonly launcher?: string;
  /** What the manifest claims, if it differs from the package. */
  readonly manifest?: { name?: string; version?: string; architecture?: string };
  readonly key?: KeyObject;
}

export class RepackedReleases implements AsyncDisposable {
  private constructor(
    readonly project: GeneratedProject,
    private readonly key: KeyObject,
  ) {}

  /** Builds `first.deb` with a key. */
  static async build(): Promise<RepackedReleases> {
    const project = await GeneratedProject.installed();
    const { code, output } = await project.run(`
      key=$(npx microcluster update generate-key ../key.pem | grep -o 'ed25519:[A-Za-z0-9_-]*' | head -1)
      npm pkg set author="Ops <ops@example.com>" "microcluster.updateKeys[]=$key"
      npm run deb -- --compression none --no-check --out .
      mv notes_*.deb first.deb
      dpkg-deb --raw-extract first.deb tree
      mv tree/usr/lib/notes/*/libexec/node node
      sed -i '/libexec.node$/d' tree/DEBIAN/md5sums`);
    if (code === 0)
      return new RepackedReleases(project, createPrivateKey(await project.read('../key.pem')));
    await project[Symbol.asyncDispose]();
    throw new Error(output);
  }

  /** Writes `next.deb` and `next.update` into the project. */
  async make(version: string, options: ReleaseOptions = {}): Promise<void> {
    const { change = '', launcher, manifest, key = this.key } = options;
    const bundle = `usr/lib/notes/${version}`;
    const { code, output } = await this.project.run(
      `rm -rf next; cp --archive --link tree next; cd next
      mv usr/lib/notes/${FIRST_VERSION} bundle; mv bundle ${bundle}
      ln -s ${SHARED_NODE} ${bundle}/libexec/node
      ln -sf ../../${bundle}/bin/notes usr/bin/notes
      ln -sf /${bundle}/libexec/node usr/share/notes/update/node
      sed -i 's/${FIRST_VERSION}/${version}/' DEBIAN/control DEBIAN/md5sums usr/bin/notesctl usr/share/notes/update/config.json
      sed -i 's/^Installed-Size:.*/Installed-Size: 20000/' DEBIAN/control
      if [ -n "$LAUNCHER" ]; then
        mv ${bundle}/bin/notes ${bundle}/bin/daemon
        printf '#!/bin/sh\\ndaemon=/${bundle}/bin/daemon\\n%s\\n' "$LAUNCHER" > ${bundle}/bin/notes
        chmod 755 ${bundle}/bin/notes
      fi
      ${change}
      dpkg-deb --root-owner-group -Znone --build . ../next.deb`,
      { LAUNCHER: launcher ?? '' },
    );
    if (code !== 0) throw new Error(output);
    const path = join(this.project.path, 'next.deb');
    await writeUpdateFile({
      file: join(this.project.path, 'next.update'),
      name: manifest?.name ?? 'notes',
      version: manifest?.version ?? version,
      notes: '',
      packages: [{ architecture: manifest?.architecture ?? debianArchitecture(), path }],
      keys: [key],
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.project[Symbol.asyncDispose]();
  }
}
