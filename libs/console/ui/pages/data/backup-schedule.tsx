/** The time of day and the retention of the scheduled backups. */
import type { JSX } from 'preact';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Details } from '../../components/details.js';
import { Field } from '../../components/field.js';
import { count, microctl } from '../../format.js';
import { changeSettings, SETTINGS_SCOPE, textOf, type SettingsProps } from './change-settings.js';

export function BackupSchedule({ settings }: SettingsProps): JSX.Element {
  const { time, time_zone: zone, keep } = settings;
  return (
    <>
      <Details
        items={[
          [
            'Time',
            time === null ? 'A day after the previous backup' : `Daily at ${time} (${zone})`,
          ],
          ['Retention', `${count(keep, 'backup')} in each destination`],
        ]}
      />
      <div class="actions">
        <ActionButton scope={SETTINGS_SCOPE} dialog={<ScheduleDialog settings={settings} />}>
          Change schedule
        </ActionButton>
      </div>
    </>
  );
}

function ScheduleDialog({ settings }: SettingsProps): JSX.Element {
  const zone =
    settings.time === null ? Intl.DateTimeFormat().resolvedOptions().timeZone : settings.time_zone;
  // The browser's list lacks UTC and the aliases.
  const zones = new Set([zone, 'UTC', ...Intl.supportedValuesOf('timeZone')].toSorted());
  const run = async (values: FormData): Promise<string> => {
    await changeSettings({
      time: textOf(values, 'time') ?? null,
      time_zone: textOf(values, 'time_zone'),
      keep: Number(values.get('keep')),
    });
    return 'Saved the schedule.';
  };
  return (
    <ActionDialog
      title="Change the schedule"
      confirm="Save"
      command={microctl('backups', 'set', '--time', 'HH:MM', '--keep', 'COUNT')}
      run={run}
    >
      <Field
        label="Time of day"
        hint="Without a time, a backup is due a day after the previous one."
      >
        <input type="time" name="time" defaultValue={settings.time ?? ''} />
      </Field>
      <Field label="Time zone">
        <select name="time_zone">
          {[...zones].map((name) => (
            <option key={name} selected={name === zone}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      <Field
        label="Backups to keep"
        hint="Each destination keeps this many scheduled backups, and deletes the older ones."
      >
        <input type="number" name="keep" required min={1} defaultValue={settings.keep} />
      </Field>
    </ActionDialog>
  );
}
