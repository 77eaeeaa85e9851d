/** `clocks.json`: how far each wrong clock was ahead of the cluster's time, in milliseconds, by member address. */
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { jsonFormat, StateFile } from './state-file.js';

export type ClockSkews = Readonly<Record<string, number>>;

export const clockSkewsFile = new StateFile<ClockSkews>({
  entry: STATE_LAYOUT.clockSkews,
  format: jsonFormat(z.record(z.string(), z.number())),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});
