/** The descriptive files that Debian's policy requires. */
import type { Metadata } from './metadata.js';
import { serviceUser } from './service-files.js';

const MAX_LINE = 78;

export interface Described extends Metadata {
  readonly name: string;
}

export interface ControlFields extends Described {
  readonly architecture: string;
  readonly depends: readonly string[];
  readonly installedKiB: number;
}

export function controlFile(fields: ControlFields): string {
  const { name, description, homepage } = fields;
  const contents = `This package contains the daemon ${name}, its systemd service, the command line ${name}ctl, and the Node.js runtime that they use.`;
  const paragraphs = description.length > MAX_LINE ? [description, contents] : [contents];
  return [
    `Package: ${name}`,
    `Version: ${fields.version}`,
    `Architecture: ${fields.architecture}`,
    `Maintainer: ${fields.maintainer}`,
    `Installed-Size: ${fields.installedKiB}`,
    `Depends: ${fields.depends.join(', ')}`,
    'Recommends: curl, keepalived',
    'Section: net',
    'Priority: optional',
    ...(homepage === undefined ? [] : [`Homepage: ${homepage}`]),
    `Description: ${synopsis(description)}`,
    `${paragraphs.map((text) => wrap(text).replaceAll(/^/gm, ' ')).join('\n .\n')}\n`,
  ].join('\n');
}

/** A synopsis is a short phrase without an article or a period. */
function synopsis(description: string): string {
  if (description.length > MAX_LINE) return 'member of a highly available cluster';
  return description.replace(/^(an?|the) /i, '').replace(/\.$/, '');
}

function wrap(text: string): string {
  return text.replaceAll(new RegExp(`(.{1,${MAX_LINE}})( |$)`, 'g'), '$1\n').trimEnd();
}

export function changelog({ name, version, maintainer, date }: Described): string {
  return `${name} (${version}) unstable; urgency=medium

  * Release ${version}.

 -- ${maintainer}  ${date.toUTCString().replace('GMT', '+0000')}
`;
}

/** @param bundle the installed bundle, which holds the texts of the licenses */
export function copyright({ name, maintainer, license, date }: Described, bundle: string): string {
  return `${name}
Copyright ${date.getUTCFullYear()} ${maintainer}
License: ${license}

The licenses and copyright notices of ${name}, of Node.js and of the bundled npm
packages are in ${bundle}/licenses.

The package contains a modified libdqlite, Copyright Canonical Ltd., under the
LGPL-3.0 with a linking exception. Its license, the GPL-3.0, the notice of
modification, its source, and the licenses of the libraries that it links to
are in ${bundle}/node_modules/@microcluster.

Debian systems have the full text of common licenses, such as Apache-2.0, GPL-3
and LGPL-3, in /usr/share/common-licenses.
`;
}

/** The manual pages by their paths under `/usr/share/man`. The options depend on the project, so `--help` lists them. */
export function manualPages({ name, version, description, date }: Described): [string, string][] {
  const heading = (program: string, section: number, summary: string): string =>
    `.TH ${program.toUpperCase()} ${section} ${date.toISOString().slice(0, 10)} "${name} ${version}"
.nh
.ad l
.SH NAME
${program} \\- ${summary}
.SH SYNOPSIS
.B ${program}`;
  const daemon = String.raw`${heading(name, 8, 'run a member of a highly available cluster')}
.RI [ options ]
.SH DESCRIPTION
\&${description.replaceAll('\\', '\\e')}
.PP
systemd runs the daemon as
.BR ${name}.service ,
under the user
.BR ${serviceUser(name)} .
.B ${name} \-\-help
lists its options and environment variables.
.PP
If the cluster has a virtual address, or the environment file sets
.BR MICROCLUSTER_VIRTUAL_ADDRESS ,
.B ${name}\-virtual\-address.service
runs keepalived, and one ready member holds that address.
.SH FILES
.TP
.I /etc/${name}/${name}.env
The environment of the service.
.TP
.I /etc/${name}/secret
The shared secret with which machines form and join the cluster.
.TP
.I /var/lib/${name}
The member's keys and database. Removing or purging the package keeps them.
.TP
.I /srv/backups/${name}
A directory in which the service may store backups. Removing or purging the package keeps it.
.SH SEE ALSO
.BR ${name}ctl (1),
.BR systemctl (1)
`;
  const commandLine = String.raw`${heading(`${name}ctl`, 1, `manage a ${name} cluster`)}
.RI [ options ] " command " [ arguments ]
.SH DESCRIPTION
Sends a command to the daemon on this machine. Run it as root, or as a member of the group
.BR ${name} .
.B ${name}ctl \-\-help
lists the commands.
.SH ENVIRONMENT
.TP
.B STATE_DIR
The daemon's state directory. The default is
.IR /var/lib/${name} .
.SH EXAMPLES
.TP
.B ${name}ctl cluster list
Lists the members.
.TP
.B ${name}ctl doctor
Checks the cluster, and suggests repairs.
.SH SEE ALSO
.BR ${name} (8)
`;
  return [
    [`man8/${name}.8`, daemon],
    [`man1/${name}ctl.1`, commandLine],
  ];
}

/** The reason for each of lintian's tags that the package has on purpose. */
const OVERRIDES = {
  'embedded-library':
    'The package ships the builds of Node.js and of the database engine that it was tested with.',
  'unstripped-binary-or-object': 'Prebuilt binaries are shipped as their authors published them.',
  'hardening-no-pie': 'The official builds of Node.js are not position-independent.',
  'missing-dep-for-interpreter node *':
    'Scripts of npm packages are loaded as modules by the bundled Node.js, and are not executed.',
  'non-standard-file-perm 0600 != 0644 [*etc/*]':
    'The environment file may hold credentials. systemd reads it as root.',
  'maintainer-script-calls-systemctl':
    'An upgrade restores the previous state of the service, even if it is not enabled.',
};

/** What lintian finds in the usual npm packages of a copied project. */
const NPM_PACKAGE_TAGS = [
  'embedded-javascript-library',
  'executable-not-elf-or-script',
  'library-not-linked-against-libc',
  'package-contains-eslint-config-file',
  'package-contains-npm-ignore-file',
  'package-contains-vcs-control-file',
  'privacy-breach-generic',
  'script-not-executable',
  'unusual-interpreter',
  'wrong-path-for-interpreter',
];

export function lintianOverrides(name: string): string {
  const ofPackages = NPM_PACKAGE_TAGS.map((tag) => `${name}: ${tag} *[*/node_modules/*]\n`);
  return [
    ...Object.entries(OVERRIDES).map(([tag, reason]) => `# ${reason}\n${name}: ${tag}\n`),
    `# npm packages are shipped as their authors published them.\n${ofPackages.join('')}`,
  ].join('\n');
}
