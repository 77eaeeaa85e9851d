/** Says that the serving member does not respond or has no database, and links to the other members. */
import type { HandOver, Session } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { isDatabaseDown, request } from '../api/client.js';
import { now } from '../api/clock.js';
import { useOverview } from '../api/overview.js';
import { useLoader } from '../api/resource.js';
import { isDisconnected, sessionCheck } from '../api/session.js';
import { isRestartExpected, update } from '../api/update.js';
import { Notice } from '../components/notice.js';
import { formatTime } from '../format.js';
import { DatabaseBanner, useDatabaseCheck } from './database-banner.js';
import { isAt, isPageAt, samePageAt } from './router.js';

/** Well below the lifetime of a hand-over link. */
const RENEW_MS = 30_000;
/** As in the protocol, of which the console imports only types. */
const HAND_OVER_RENEWAL_MS = 5 * 60_000;
const MAX_LINKS = 4;

/** The browser cannot switch members by itself, because the user may have to accept another certificate. */
export function ConnectionBanner(props: {
  readonly session: Session;
  readonly isOnOverview: boolean;
}): JSX.Element | null {
  const { session, isOnOverview } = props;
  const overview = useOverview().data;
  useDatabaseCheck();
  // Load the links in advance, while the member still responds.
  const sessionTransfers = useLoader(
    session.kind === 'session' ? 'hand-overs' : undefined,
    (signal) => request<HandOver[]>('POST', 'core/1.0/sessions/current/hand-overs', { signal }),
    { everyMs: RENEW_MS },
  );

  // A link without a code leads to the member's login page.
  const links = new Map<string, string>();
  const members = overview?.members ?? [];
  for (const { name, management_url: url } of members) {
    if (url !== null && name !== overview?.member) links.set(name, samePageAt(url));
  }
  // The links are old after the tab was hidden or the machine has slept. A later renewal would prolong a leaked link.
  const due = Math.floor((now.value - sessionTransfers.loadedAt) / HAND_OVER_RENEWAL_MS);
  for (const { member, url, renewals } of sessionTransfers.data ?? []) {
    links.set(member, samePageAt(url, renewals[Math.min(due, renewals.length) - 1]));
  }
  const rank = (member: string): number =>
    members.some(({ name, status }) => name === member && status !== 'online') ? 1 : 0;
  const lacksDatabase = (member: string): boolean =>
    members.some(({ name, status }) => name === member && ['waiting', 'starting'].includes(status));
  const shown = [...links]
    .filter(([, url]) => /^https?:\/\//.test(url))
    .filter(([member]) => isDisconnected.value || !lacksDatabase(member))
    .toSorted(([a], [b]) => rank(a) - rank(b))
    .slice(0, MAX_LINKS);
  const buttons = shown.map(([member, url]) => (
    <a key={member} class="button small" href={url}>
      Continue on {member}
    </a>
  ));
  const isOnVirtualAddress = overview?.virtual_addresses.some(({ address }) => isPageAt(address));
  const serving = overview?.member ?? session.member;
  const reloadHint =
    isOnVirtualAddress === true &&
    " If it does not, reload it to accept the next member's certificate. You stay logged in.";
  if (isAt(['updates']) && isRestartExpected()) {
    const isSilent = isDisconnected.value || update.error !== undefined;
    if (!isSilent && !isDatabaseDown.value) return null;
    return (
      <Notice>
        <p role="status">
          {isSilent
            ? `${serving} is restarting. This page shows the state of ${formatTime(update.loadedAt)}, and continues automatically.`
            : `The database is unavailable on ${serving} at this step of the update.`}
          {isSilent && reloadHint}
        </p>
        <div class="actions">{buttons}</div>
      </Notice>
    );
  }
  if (!isDisconnected.value)
    return <DatabaseBanner isOnOverview={isOnOverview}>{buttons}</DatabaseBanner>;
  return (
    <Notice tone="critical">
      <p>
        <strong>{serving} does not respond.</strong> This page shows the state of{' '}
        {formatTime(sessionCheck.loadedAt)}, and reconnects automatically.
        {reloadHint}
      </p>
      <div class="actions">{buttons}</div>
    </Notice>
  );
}
