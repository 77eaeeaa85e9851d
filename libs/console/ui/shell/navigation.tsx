/** The pages that the current user can open. */
import type { CommandGroup } from '@microcluster/nest/client';
import {
  Activity,
  Database,
  KeyRound,
  LayoutDashboard,
  LayoutList,
  ListTodo,
  PackageCheck,
  Server,
  ShieldCheck,
  type LucideIcon,
} from 'lucide-preact';
import type { JSX } from 'preact';
import type { PageSummary } from '../../src/pages/pages.types.js';
import { useResource } from '../api/resource.js';
import { can } from '../api/session.js';
import { APPLICATION_PAGES_FIRST, HAS_UPDATES, HAS_USERS, START_ROUTE } from '../branding.js';
import { AccessPage } from '../pages/access/access-page.js';
import { ApplicationPage } from '../pages/application/application-page.js';
import { CertificatesPage } from '../pages/certificates/certificates-page.js';
import { DATA_SCOPES, DataPage } from '../pages/data/data-page.js';
import { EventsPage } from '../pages/events/events-page.js';
import { JobsPage, serviceGroupsOf } from '../pages/jobs/jobs-page.js';
import { MembersPage } from '../pages/members/members-page.js';
import { OverviewPage } from '../pages/overview/overview-page.js';
import { UpdatesPage } from '../pages/updates/updates-page.js';
import { isAt, route } from './router.js';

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
  /** The page of the current route, if the user can open it. */
  readonly current: Destination | undefined;
  /** Whether the member has yet to list its optional pages. */
  readonly isLoading: boolean;
}

/** The scopes of which each page of the cluster needs one. */
export const CLUSTER_PAGE_SCOPES = {
  Overview: ['status'],
  Members: ['status'],
  Data: DATA_SCOPES,
  Jobs: ['jobs:read'],
  Events: ['status', 'audit'],
  Access: HAS_USERS ? ['credentials', 'credentials:users'] : ['credentials'],
  Certificates: ['certificates'],
  Updates: ['daemon:update'],
};

export function useNavigation(): Navigation {
  const commands = useResource<CommandGroup[]>(
    can('jobs:read') ? 'core/control/commands' : undefined,
  );
  const pages = useResource<PageSummary[]>('core/features/console/pages');
  const services = serviceGroupsOf(commands.data ?? []);
  const ofCluster = [
    clusterPage('Overview', LayoutDashboard, <OverviewPage />),
    clusterPage('Members', Server, <MembersPage />),
    clusterPage('Data', Database, <DataPage />),
    services.length > 0 && clusterPage('Jobs', ListTodo, <JobsPage groups={services} />),
    clusterPage('Events', Activity, <EventsPage />),
    clusterPage('Access', KeyRound, <AccessPage />),
    clusterPage('Certificates', ShieldCheck, <CertificatesPage />),
    // Without the feature, only a link from elsewhere leads to the page, which then says why.
    (HAS_UPDATES || isAt(['updates'])) && clusterPage('Updates', PackageCheck, <UpdatesPage />),
  ].filter((destination) => destination !== false);
  const ofApplication = (pages.data ?? []).map(applicationPage);
  const destinations = APPLICATION_PAGES_FIRST
    ? [...ofApplication, ...ofCluster]
    : [...ofCluster, ...ofApplication];
  const awaitsPages = pages.data === undefined && pages.error === undefined;
  return {
    destinations,
    current:
      route.value.length === 0
        ? startPage(destinations, awaitsPages)
        : destinations.find((destination) => isAt(destination.route)),
    isLoading: pages.data === undefined || (can('jobs:read') && commands.data === undefined),
  };
}

/** A user who cannot open the application's start page gets the first page of the menu. */
function startPage(
  destinations: readonly Destination[],
  awaitsPages: boolean,
): Destination | undefined {
  const chosen = destinations.find((destination) => destination.route.join('/') === START_ROUTE);
  const mayBeMissing = awaitsPages && (APPLICATION_PAGES_FIRST || START_ROUTE !== '');
  return chosen ?? (mayBeMissing ? undefined : destinations[0]);
}

function clusterPage(
  title: keyof typeof CLUSTER_PAGE_SCOPES,
  icon: LucideIcon,
  page: JSX.Element,
): Destination | false {
  const isAllowed = CLUSTER_PAGE_SCOPES[title].some(can);
  return isAllowed && { route: [title.toLowerCase()], title, icon, group: 'Cluster', page };
}

function applicationPage(page: PageSummary): Destination {
  return {
    route: ['pages', page.id],
    title: page.title,
    icon: LayoutList,
    group: 'Application',
    page: <ApplicationPage page={page} />,
  };
}
