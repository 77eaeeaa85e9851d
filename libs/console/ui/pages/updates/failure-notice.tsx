import type { UpdateFailure } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { messageOf } from '../../api/client.js';
import { Notice } from '../../components/notice.js';

/** What has failed on which member, with the member's last log lines. */
export function FailureNotice({ member, message, log }: UpdateFailure): JSX.Element {
  return (
    <Notice tone="critical">
      <p>
        {member !== null && <strong>{member}: </strong>}
        {messageOf(message)}
      </p>
      {log.length > 0 && (
        <pre class="log" role="group" aria-label="Last log lines" tabIndex={0}>
          {log.join('\n')}
        </pre>
      )}
    </Notice>
  );
}
