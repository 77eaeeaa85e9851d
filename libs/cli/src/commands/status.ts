/** `microctl status`: shows the members, the leader, the virtual address, and the state of an upgrade. */
import type { Overview } from '@microcluster/nest/client';
import { requestCurrent } from '../connection.js';
import { detailLines, type Detail } from '../output/detail-lines.js';
import { assertFormat, render, type FormatFlag } from '../output/render.js';
import { roleLabel } from '../output/role-label.js';
import type { Settings } from '../settings.js';

const PATH = '/core/1.0/overview';

export async function showStatus(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const { terminal } = settings;
  const response = await requestCurrent(settings, 'GET', PATH).catch(async (error: unknown) => {
    // A daemon has no overview during its `preInit` hook.
    const { runningHookLines } = await import('../hook-progress.js');
    for (const line of await runningHookLines(settings).catch(() => [])) terminal.err(line);
    throw error;
  });
  const overview = response as Overview;
  const { initialized, members, problems, releases } = overview;
  const listing = await render(format, {
    header: ['NAME', 'ROLE', 'STATUS', 'VERSION', 'MIGRATIONS'],
    rows: members.map((m) => [
      m.name,
      roleLabel(m),
      m.condition ?? m.status,
      m.version ?? '',
      String(m.schema_version ?? ''),
    ]),
    objects: response,
  });
  if (format !== 'table' && format !== 'compact') return terminal.out(listing);
  terminal.out(
    initialized
      ? listing + detailLines([...conditionsOf(overview), ...rolesOf(overview)])
      : 'The daemon is not a member of a cluster.\n',
  );
  if (releases) terminal.out(detailLines(releases.details));
  else if (initialized)
    terminal.out('Upgrade: Unknown, because the database did not respond in time\n');
  if (problems.some(({ severity }) => severity !== 'info')) {
    terminal.err('There are problems. To list them, run: microctl doctor\n');
  }
}

function conditionsOf({ members }: Overview): Detail[] {
  return members
    .filter(({ condition, lag, running_hooks: hooks }) => (condition ?? lag ?? hooks) !== undefined)
    .map(({ name, detail }) => ({ label: name, text: detail }));
}

function rolesOf({ leader, virtual_addresses: addresses }: Overview): Detail[] {
  return [
    { label: 'Leader', text: leader ?? 'None that this member can reach' },
    ...addresses.map(({ address, holders }) => ({
      label: 'Virtual address',
      text: `${address} on ${holders.join(' and ') || 'no member that responds'}`,
    })),
  ];
}
