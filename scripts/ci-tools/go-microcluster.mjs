/** Builds the example programs of Go Microcluster, which the tests run as members of a mixed cluster. */
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LIBDQLITE } from '../../libs/engine/source.mjs';
import { root } from '../setup.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { fromConda } from './sources.mjs';
import { upstreamLibrary } from './unpatched-libdqlite.mjs';

const MODULE = 'github.com/canonical/microcluster/v3';
const VERSION = '3.1.3';
const PROGRAMS = ['microd', 'microctl'];
/** LXD has no version tags, and a module proxy need not keep the commit that Microcluster names. This one is three days later. */
const LXD = 'github.com/canonical/lxd v0.0.0-20261022080141-2d6f47bafc5d';
const TOOLCHAIN = '1.27.5';
/** It only downloads the toolchain. */
const GO = fromConda('1.26.3', [], ['go']);

/** @type {import('./sources.mjs').Tool} */
export const goMicrocluster = {
  // The version names the cache entry, which contains the library.
  version: `${VERSION}-upstream-libdqlite-${LIBDQLITE.version}`,
  programs: PROGRAMS,
  async install(_name, { target, shared }) {
    const work = join(shared, 'go-build');
    await mkdir(work);
    await GO.install('go-nocgo', { target: work, shared });

    // Go members run an unpatched libdqlite. Debian 12's is too old for this version.
    const library = await upstreamLibrary(root);
    await cp(join(library, 'lib'), join(target, 'lib'), {
      recursive: true,
      verbatimSymlinks: true,
    });

    const requirements = `require ${MODULE} v${VERSION}\nrequire ${LXD}\n`;
    await writeFile(join(work, 'go.mod'), `module members\ngo ${TOOLCHAIN}\n${requirements}`);
    // The daemon exits if it has no version.
    const ldflags = `-X ${MODULE}/example/version.version=${VERSION} -r $ORIGIN/../lib`;
    const programs = PROGRAMS.map((name) => `${MODULE}/example/cmd/${name}`);
    const options = ['-tags', 'libsqlite3', '-ldflags', ldflags];
    await runOrThrow(join(work, 'go/bin/go'), ['install', ...options, ...programs], {
      cwd: work,
      env: {
        ...process.env,
        GOFLAGS: '-mod=mod -modcacherw -buildvcs=false',
        GOPATH: join(work, 'path'),
        GOCACHE: join(work, 'cache'),
        GOBIN: join(target, 'bin'),
        GOTOOLCHAIN: `go${TOOLCHAIN}`,
        CC: 'cc',
        CGO_ENABLED: '1',
        CGO_CFLAGS: `"-I${join(library, 'include')}"`,
        CGO_LDFLAGS: `"-L${join(target, 'lib')}"`,
        CGO_LDFLAGS_ALLOW: '-Wl,-z,now',
      },
    });
  },
};
