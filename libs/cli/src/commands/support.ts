/** `microctl support`: writes an archive that describes the cluster and contains no secrets. */
import { existsSync } from 'node:fs';
import { visible } from '@microcluster/nest/operator-input';
import { confirm, type YesFlag } from '../confirm.js';
import { localAppOf } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Prints the archive's path. Whatever could not be collected is a warning, not a failure. */
export async function support(
  settings: Settings,
  file: string,
  { yes: isConfirmed = false }: YesFlag,
): Promise<void> {
  const { terminal, signal } = settings;
  if (file === '-' || file === '') throw new Error('Pass a file name, such as support.tar.gz');
  if (existsSync(file)) {
    await confirm(settings, `${file} exists. Overwrite it?`, isConfirmed, `overwrite ${file}`);
  }
  const app = await localAppOf(settings);
  const { missing } = await withProgress(settings, 'Writing the support archive', (progress) =>
    app.writeSupportArchive(file, { signal, onProgress: progress.detail }),
  );
  for (const { item, reason } of missing)
    terminal.err(visible(`Not collected: ${item}: ${reason}\n`));
  terminal.out(`${file}\n`);
}
