/** Says why a machine with the setup page cannot start, for example after its IP has changed. */
import type { SetupState } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useResource } from '../api/resource.js';
import { HAS_SETUP } from '../branding.js';
import { Notice } from '../components/notice.js';

const POLL_MS = 2_500;

/** It needs no session, because a login needs the database. */
export function StartNotice(): JSX.Element | null {
  const target = HAS_SETUP ? 'core/1.0/setup' : undefined;
  const notice = useResource<SetupState>(target, { everyMs: POLL_MS }).data?.notice;
  return notice === undefined ? null : <Notice tone="warning">{notice}</Notice>;
}
