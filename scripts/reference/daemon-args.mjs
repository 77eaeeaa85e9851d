/** `docs/reference/daemon-args.md`: every option of `MicroclusterModule`, from its docstring. */
import { cell, codeCell, interfacesOf, parse, table } from './source.mjs';

const SETTINGS = 'libs/microcluster/src/settings/daemon-settings.ts';
const S3 = 'libs/microcluster/src/settings/s3-options.ts';
const HOOKS = 'libs/microcluster/src/module/daemon-args.ts';

const SECTIONS = [
  ['The daemon', ['DynamicSettings', 'DynamicDaemonArgs']],
  ['The application', ['StaticDaemonArgs']],
  ['Each entry of `servers`', ['ServerArgs', 'ServerSettings']],
  ['`serverConfig` of a server', ['ServerListenConfig']],
  ['`timeouts`', ['DaemonTimeouts']],
  ['`metrics`', ['MetricsArgs']],
  ['`management`', ['ManagementArgs']],
  ['`backups`', ['BackupSettings']],
  ['`backups.s3`', ['BackupS3Settings', 'S3Connection']],
  ['`formation`', ['FormationSettings']],
  ['`typeorm`', ['TypeormArgs']],
];

/** The options by interface. */
export async function daemonOptions(root) {
  return new Map([
    ...interfacesOf(await parse(root, SETTINGS)),
    ...interfacesOf(await parse(root, S3)),
    ...interfacesOf(await parse(root, HOOKS)),
  ]);
}

export async function daemonArgsPage(root) {
  const interfaces = await daemonOptions(root);
  const sections = SECTIONS.map(([title, names]) => {
    const members = names.flatMap((name) => interfaces.get(name).members);
    const rows = members.map(({ name, type, isOptional, doc }) => [
      codeCell(name),
      isOptional ? '' : 'yes',
      codeCell(type),
      cell(doc.replaceAll(/\{@link [\w.]*?(\w+)\}/g, '`$1`')),
    ]);
    return `## ${title}\n\n${table(['Option', 'Required', 'Type', 'Description'], rows)}`;
  });
  return `# Options of MicroclusterModule

<!-- Made by npm run docs from ${SETTINGS} and ${HOOKS}. -->

Pass these options to \`MicroclusterModule.forRoot()\`. Their type is \`MicroclusterModuleOptions\`, which is also exported as \`DaemonArgs\`. All durations are in milliseconds.

\`MicroclusterModule.forRootAsync()\` splits the options in two:

- Pass the options under [The application](#the-application) directly, because Nest needs them before any factory runs.
- Return the options under [The daemon](#the-daemon) from \`useFactory\`, or from the \`createDaemonArgs()\` method of \`useClass\` or \`useExisting\`.

A server's name, flags and resources are always static. Its \`serverConfig\`, \`dedicatedCertificate\` and \`drainConnectionsTimeout\` can come from either place, and the factory takes precedence.

The options are validated at startup. The error lists every invalid option with its expected value.

${sections.join('\n\n')}
`;
}
