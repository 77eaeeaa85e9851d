/** Says on every page that the serving member cannot use the database, and where to look next. */
import type { ComponentChildren, JSX } from 'preact';
import type { DatabaseState } from '../../src/data/data.types.js';
import { isDatabaseDown, request } from '../api/client.js';
import { useOverview } from '../api/overview.js';
import { refreshResources, useLoader } from '../api/resource.js';
import { Advice } from '../components/command.js';
import { Notice } from '../components/notice.js';
import { explainOutage } from '../pages/overview/summary.js';
import { href } from './router.js';
import { StartNotice } from './start-notice.js';

const INTERVAL_MS = 2_500;

/** Keeps `isDatabaseDown` current. */
export function useDatabaseCheck(): void {
  useLoader('database', checkDatabase, { everyMs: INTERVAL_MS });
}

export function DatabaseBanner(props: {
  readonly isOnOverview: boolean;
  /** The links to the other members' consoles. */
  readonly children: ComponentChildren;
}): JSX.Element | null {
  const overview = useOverview().data;
  if (!isDatabaseDown.value) return null;
  const { tone, text } = explainOutage(overview);
  return (
    <section class="stack" aria-label="Database status">
      <StartNotice />
      <Notice tone={tone}>
        <p>
          <strong>The database is unavailable on {overview?.member || 'this member'}.</strong>{' '}
          <Advice text={text} />
        </p>
        <div class="actions">
          {overview !== undefined && !props.isOnOverview && (
            <a class="button small" href={href('overview')}>
              Show the problems
            </a>
          )}
          {props.children}
        </div>
      </Notice>
    </section>
  );
}

async function checkDatabase(signal: AbortSignal): Promise<void> {
  const { available } = await request<DatabaseState>('GET', 'core/features/console/database', {
    signal,
  });
  const hasReturned = available && isDatabaseDown.peek();
  isDatabaseDown.value = !available;
  if (hasReturned) refreshResources();
}
