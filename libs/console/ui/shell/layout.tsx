/** The frame around every page. */
import type { Session } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { followEvents } from '../api/event-stream.js';
import { OverviewContext, useOverviewLoader } from '../api/overview.js';
import { can, isDisconnected } from '../api/session.js';
import { DialogHost } from '../components/dialog.js';
import { ErrorBoundary } from '../components/panel.js';
import { Loading } from '../components/states.js';
import { ToastHost } from '../components/toast.js';
import { ConnectionBanner } from './connection-banner.js';
import { useNavigation } from './navigation.js';
import { NoPage } from './no-page.js';
import { ProblemBanner } from './problem-banner.js';
import { RebuildBanner } from './rebuild-banner.js';
import { Sidebar } from './sidebar.js';

export function Layout({ session }: { readonly session: Session }): JSX.Element {
  const overview = useOverviewLoader();
  useEffect(() => (can('status') ? followEvents() : undefined), []);
  const { destinations, current, isLoading } = useNavigation();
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
          <ConnectionBanner session={session} isOnOverview={pageKey === 'overview'} />
          <RebuildBanner />
          {current?.group === 'Application' && <ProblemBanner />}
          <div key={pageKey} class={isDisconnected.value ? 'page stale' : 'page'}>
            <ErrorBoundary>{current?.page ?? (isLoading ? <Loading /> : <NoPage />)}</ErrorBoundary>
          </div>
          <DialogHost />
          <ToastHost />
        </main>
      </div>
    </OverviewContext.Provider>
  );
}
