/** Prints the daemon's description of the members' releases. */
import type { OverviewReleases } from '@microcluster/nest/client';
import { escapeControls } from '@microcluster/nest/operator-input';

export function releaseLines({ details }: Pick<OverviewReleases, 'details'>): string {
  return details.map(({ label, text }) => `${escapeControls(`${label}: ${text}`)}\n`).join('');
}
