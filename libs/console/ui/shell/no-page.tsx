/** Takes the place of a page that does not exist, or whose scope the user lacks. */
import { FileQuestionMark, LockKeyhole } from 'lucide-preact';
import type { JSX } from 'preact';
import type { PageScope } from '../../src/access/access.types.js';
import { useResource } from '../api/resource.js';
import { can } from '../api/session.js';
import { Page } from '../components/panel.js';
import { Empty, Loading } from '../components/states.js';
import { CLUSTER_PAGE_SCOPES } from './navigation.js';
import { isAt, route } from './router.js';

interface Requirement {
  readonly route: readonly string[];
  readonly title: string;
  /** The page needs one of them. */
  readonly scopes: readonly string[];
}

export function NoPage(): JSX.Element {
  const pages = useResource<PageScope[]>('core/features/console/page-scopes');
  if (pages.data === undefined && pages.error === undefined) return <Loading />;
  const denied = deniedPages(pages.data ?? []);
  if (denied.length === 0) {
    return (
      <Page title="Page not found">
        <div class="panel">
          <Empty icon={FileQuestionMark} title="This page does not exist" />
        </div>
      </Page>
    );
  }
  return (
    <Page title="No access">
      <div class="panel">
        <Empty icon={LockKeyhole} title="Ask an administrator for the missing scope">
          {denied.map(({ title, scopes }) => (
            <p key={title}>
              {title} needs the scope <code>{scopes.join(' or ')}</code>.
            </p>
          ))}
        </Empty>
      </div>
    </Page>
  );
}

/** The page of the current route. A user who can open no page at all learns about the application's and the Overview. */
function deniedPages(ofApplication: readonly PageScope[]): Requirement[] {
  const all: Requirement[] = [
    ...ofApplication.map(({ id, title, scope }) => ({
      route: ['pages', id],
      title,
      scopes: [scope],
    })),
    ...Object.entries(CLUSTER_PAGE_SCOPES).map(([title, scopes]) => ({
      route: [title.toLowerCase()],
      title,
      scopes,
    })),
  ];
  const wanted =
    route.value.length === 0
      ? all.slice(0, ofApplication.length + 1)
      : all.filter((page) => isAt(page.route));
  return wanted.filter(({ scopes }) => !scopes.some(can));
}
