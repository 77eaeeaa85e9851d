/** The pages that the current user can open. */
import {
  Activity,
  Database,
  KeyRound,
  LayoutDashboard,
  Server,
  type LucideIcon,
} from 'lucide-preact';
import type { JSX } from 'preact';
import { can } from '../api/session.js';
import { AccessPage } from '../pages/access/access-page.js';
import { canOpenData, DataPage } from '../pages/data/data-page.js';
import { EventsPage } from '../pages/events/events-page.js';
import { MembersPage } from '../pages/members/members-page.js';
import { OverviewPage } from '../pages/overview/overview-page.js';

export interface Destination {
  /** The page handles all routes that start with these segments. */
  readonly route: readonly string[];
  readonly title: string;
  readonly icon: LucideIcon;
  readonly group: 'Cluster' | 'Application';
  readonly page: JSX.Element;
}

export interface Navigation {
  readonly destinations: readonly Destination[];
  /** Whether the member has yet to list its optional pages. */
  readonly isLoading: boolean;
}

export function useNavigation(): Navigation {
  const destinations = [
    can('status') && clusterPage('Overview', LayoutDashboard, <OverviewPage />),
    can('status') && clusterPage('Members', Server, <MembersPage />),
    canOpenData() && clusterPage('Data', Database, <DataPage />),
    (can('status') || can('audit')) && clusterPage('Events', Activity, <EventsPage />),
    can('credentials') && clusterPage('Access', KeyRound, <AccessPage />),
  ].filter((destination) => destination !== false);
  return { destinations, isLoading: false };
}

function clusterPage(title: string, icon: LucideIcon, page: JSX.Element): Destination {
  return { route: [title.toLowerCase()], title, icon, group: 'Cluster', page };
}
