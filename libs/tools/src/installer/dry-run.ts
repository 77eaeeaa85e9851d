/** Runs the new release's migrations on a copy of the data, in a temporary unit with the settings of the service. */
import { existsSync, globSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import {
  DRY_RUN_JSON_VARIABLE,
  dryRunReportSchema,
  type DryRunReport,
} from '@microcluster/nest/internal/updates';
import { InstallerError, lastLines, run } from './programs.js';
import type { Workspace } from './workspace.js';

const POLL_MS = 1_000;
const MAX_OUTPUT_BYTES = 1024 ** 2;
/** Removes all of the service's commands, of which some run as root. */
const NO_COMMANDS = ['Condition', 'StartPre', 'Start', 'StartPost', 'Reload', 'Stop', 'StopPost']
  .map((kind) => `Exec${kind}=`)
  .join('\n');

const unitOf = (name: string): string => `${name}-update-dry-run.service`;
const unitFileOf = (name: string): string => `/run/systemd/system/${unitOf(name)}`;

/** @param throwIfCanceled is called every second */
export async function dryRun(
  name: string,
  workspace: Workspace,
  seconds: number,
  throwIfCanceled: () => Promise<void>,
): Promise<DryRunReport> {
  const root = join(workspace.directory, 'dry-run');
  const [stdout, stderr] = [join(workspace.packages, 'stdout'), join(workspace.packages, 'stderr')];
  await run('dpkg-deb', ['--extract', workspace.next, root]);
  await Promise.all([stdout, stderr].map((file) => writeFile(file, '')));
  const unit = `[Unit]
Description=Dry run of an update of ${name}
CollectMode=inactive-or-failed

[Service]
# /tmp can be in memory.
Environment=TMPDIR=/var/tmp
${await settingsOf(name, root)}

${NO_COMMANDS}
ExecStart=/usr/bin/env MICROCLUSTER_TRY_UPDATES=1 ${DRY_RUN_JSON_VARIABLE}=1 ${root}/usr/bin/${name}
Type=oneshot
Restart=no
RemainAfterExit=no
WatchdogSec=0
NotifyAccess=none
TimeoutStartSec=infinity
RuntimeDirectoryPreserve=yes
StandardOutput=append:${stdout}
StandardError=append:${stderr}
`;
  await writeFile(unitFileOf(name), unit);
  let outcome: string | undefined;
  const deadline = performance.now() + seconds * 1_000;
  try {
    const ended = run('systemctl', ['start', unitOf(name)], { timeout: 0 }).then(
      () => 'passed',
      () => 'failed',
    );
    while (outcome === undefined && performance.now() < deadline) {
      await throwIfCanceled();
      outcome = await Promise.race([ended, setTimeout(POLL_MS, undefined)]);
    }
  } finally {
    await removeDryRunUnit(name);
    await rm(root, { recursive: true });
  }

  const tail = (file: string): Promise<string> => run('tail', [`-c${MAX_OUTPUT_BYTES}`, file]);
  const [output, errors] = [await tail(stdout), await tail(stderr)];
  const report = output.split('\n').map(reportIn).findLast(Boolean);
  if (outcome === 'passed' && report !== undefined) return report;
  const lines = lastLines(errors);
  const cause =
    outcome === undefined
      ? `it has not finished within ${seconds} s`
      : (lines.findLast((line) => /^\w*Error\b/.test(line)) ?? lines.at(-1) ?? 'it has no result');
  throw new InstallerError(
    `The dry run has failed: ${cause.replace(/^Error: /, '')}`,
    lastLines(`${output}\n${errors}`),
  );
}

/** Also stops a dry run that an interrupted installer has left behind. */
export async function removeDryRunUnit(name: string): Promise<void> {
  if (!existsSync(unitFileOf(name))) return;
  await run('systemctl', ['stop', unitOf(name)]);
  await rm(unitFileOf(name));
}

/** The settings of the installed service, after the variables that the new release's drop-ins may have added. */
async function settingsOf(name: string, root: string): Promise<string> {
  const unit = `${name}.service`;
  const dropIns = globSync(`${root}/usr/lib/systemd/system/${unit}.d/*.conf`);
  const texts = await Promise.all(dropIns.toSorted().map((file) => readFile(file, 'utf8')));
  const variables = texts.join('\n').match(/^[ \t]*Environment\s*=(.*\\\n)*.*/gm) ?? [];
  // systemd would expand these specifiers to the name of the dry run's unit.
  const names: Partial<Record<string, string>> = { '%n': unit, '%N': name, '%p': name };
  return [...variables, serviceSettings(await run('systemctl', ['cat', unit]))]
    .join('\n')
    .replaceAll(/%./g, (specifier) => names[specifier] ?? specifier);
}

/** The sections `[Service]` of a unit and its drop-ins, without the settings that belong to the running daemon alone. */
function serviceSettings(files: string): string {
  return files
    .split(/^[ \t]*(?=\[\w+\]\s*$)/m)
    .filter((section) => section.startsWith('[Service]'))
    .join('\n')
    .replaceAll(
      /^[ \t]*(\[Service\]|(Sockets|PIDFile|BusName|RestartForceExitStatus)\s*=.*)/gm,
      '',
    );
}

function reportIn(line: string): DryRunReport | undefined {
  try {
    return dryRunReportSchema.parse(JSON.parse(line));
  } catch {
    return undefined;
  }
}
