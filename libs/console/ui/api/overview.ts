/** The state of the cluster, which the shell and several pages show. */
import type { Overview } from '@microcluster/nest/client';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { request } from './client.js';
import { clockOffsetMs } from './clock.js';
import { useLoader, type Resource } from './resource.js';
import { can } from './session.js';

const INTERVAL_MS = 2_500;
/** A smaller difference between the clocks cannot be told from the age of the response. */
const MIN_CLOCK_OFFSET_MS = 10_000;

export const OverviewContext = createContext<Resource<Overview> | undefined>(undefined);

/** Only the shell calls this. It loads nothing without the scope `status`. */
export function useOverviewLoader(): Resource<Overview> {
  return useLoader(can('status') ? 'overview' : undefined, loadOverview, {
    everyMs: INTERVAL_MS,
    onEvents: true,
  });
}

export function useOverview(): Resource<Overview> {
  const overview = useContext(OverviewContext);
  if (overview === undefined) throw new Error('useOverview() was called outside the shell');
  return overview;
}

async function loadOverview(signal: AbortSignal): Promise<Overview> {
  const overview = await request<Overview>('GET', 'core/1.0/overview', { signal });
  const offsetMs = Date.parse(overview.time) - Date.now();
  clockOffsetMs.value = Math.abs(offsetMs) < MIN_CLOCK_OFFSET_MS ? 0 : offsetMs;
  return overview;
}
