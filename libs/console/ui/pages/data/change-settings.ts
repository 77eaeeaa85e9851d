import type { BackupSettingsChange, ClusterBackupSettings } from '@microcluster/nest/client';
import { request } from '../../api/client.js';

export const SETTINGS = 'core/control/backups/settings';
export const SETTINGS_SCOPE = 'backup:settings';

export interface SettingsProps {
  readonly settings: ClusterBackupSettings;
}

export async function changeSettings(body: BackupSettingsChange): Promise<void> {
  await request('PATCH', SETTINGS, { body });
}

/** The text of a form's field, or `undefined` if it is empty. */
export function textOf(values: FormData, name: string): string | undefined {
  return (values.get(name) as string).trim() || undefined;
}
