import type { JSX } from 'preact';
import { can } from '../../api/session.js';
import { Page } from '../../components/panel.js';
import { Tabs } from '../../components/tabs.js';
import { href, route } from '../../shell/router.js';
import { AuditLog } from './audit-log.js';
import { Timeline } from './timeline.js';

export function EventsPage(): JSX.Element {
  const isAudit = can('audit') && (route.value[1] === 'audit' || !can('status'));
  const tabs = [
    { title: 'Timeline', href: href('events'), isCurrent: !isAudit },
    { title: 'Audit log', href: href('events', 'audit'), isCurrent: isAudit },
  ];
  return (
    <Page title="Events">
      {can('status') && can('audit') && <Tabs label="Events" tabs={tabs} />}
      {isAudit ? <AuditLog /> : <Timeline />}
    </Page>
  );
}
