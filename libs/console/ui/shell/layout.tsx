/** The frame around every page. */
import type { Session } from '@microcluster/nest/client';
import { FileQuestionMark } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { followEvents } from '../api/event-stream.js';
import { OverviewContext, useOverviewLoader } from '../api/overview.js';
import { can, isDisconnected } from '../api/session.js';
import { DialogHost } from '../components/dialog.js';
import { ErrorBoundary, Page } from '../components/panel.js';
import { Empty, Loading } from '../components/states.js';
import { ToastHost } from '../components/toast.js';
import { ConnectionBanner } from './connection-banner.js';
import { useNavigation } from './navigation.js';
import { route } from './router.js';
import { Sidebar } from './sidebar.js';

export function Layout({ session }: { readonly session: Session }): JSX.Element {
  const overview = useOverviewLoader();
  useEffect(() => (can('status') ? followEvents() : undefined), []);
  const { destinations, isLoading } = useNavigation();
  const current = destinations.find(
    (destination) =>
      route.value.length === 0 ||
      destination.route.every((segment, index) => segment === route.value[index]),
  );
  const pageKey = current?.route.join('/');
  const main = useRef<HTMLElement>(null);
  const focusPage = (): void => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  return (
    <OverviewContext.Provider value={overview}>
      <div class="layout">
        <Sidebar
          session={session}
          destinations={destinations}
          current={current}
          focusPage={focusPage}
        />
        <main ref={main} tabIndex={-1}>
          <ConnectionBanner session={session} />
          <div key={pageKey} class={isDisconnected.value ? 'page stale' : 'page'}>
            <ErrorBoundary>{current?.page ?? <NoPage isLoading={isLoading} />}</ErrorBoundary>
          </div>
          <DialogHost />
          <ToastHost />
        </main>
      </div>
    </OverviewContext.Provider>
  );
}

function NoPage({ isLoading }: { readonly isLoading: boolean }): JSX.Element {
  if (isLoading) return <Loading />;
  return (
    <Page title="Page not found">
      <div class="panel">
        <Empty icon={FileQuestionMark} title="There is nothing to show">
          This page does not exist, or your session lacks the scope to see it.
        </Empty>
      </div>
    </Page>
  );
}
