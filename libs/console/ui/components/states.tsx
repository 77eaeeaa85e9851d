/** The loading, empty and error states of a panel. */
import { CloudOff, Database, Inbox, type LucideIcon } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { isDatabaseDown, isDatabaseUnavailable, messageOfLoad } from '../api/client.js';
import type { Resource } from '../api/resource.js';
import { isDisconnected } from '../api/session.js';
import { formatTime } from '../format.js';
import { Button } from './button.js';
import { Advice } from './command.js';
import { Notice } from './notice.js';

export function Loading(): JSX.Element {
  return (
    <div class="skeleton" role="status" aria-busy="true">
      <span class="visually-hidden">Loading</span>
      <i />
      <i />
      <i />
    </div>
  );
}

export function Empty(props: {
  readonly title: string;
  readonly icon?: LucideIcon;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const { icon: Icon = Inbox } = props;
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon size={20} aria-hidden />
      </span>
      <strong>{props.title}</strong>
      {props.children !== undefined && <div>{props.children}</div>}
    </div>
  );
}

export function Failure(props: {
  readonly error: unknown;
  readonly onRetry: () => void;
}): JSX.Element {
  return (
    <div role="alert">
      <Empty icon={CloudOff} title="Not available">
        <p>
          <Advice text={messageOfLoad(props.error)} />
        </p>
        <Button small onClick={props.onRetry}>
          Try again
        </Button>
      </Empty>
    </div>
  );
}

/** Renders a resource's data, or its loading or error state. Outdated data remains, grayed and dated. */
export function Loaded<T>(props: {
  readonly resource: Resource<T>;
  /** Shows outdated data without a warning. */
  readonly isFailureExpected?: boolean;
  readonly children: (data: T) => ComponentChildren;
}): JSX.Element {
  const { resource } = props;
  const { data, error } = resource;
  const isWaiting = isDatabaseDown.value && isDatabaseUnavailable(error);
  if (data === undefined) {
    if (isWaiting) return <Empty icon={Database} title="Waiting for the database" />;
    return error === undefined ? (
      <Loading />
    ) : (
      <Failure error={error} onRetry={() => resource.refresh()} />
    );
  }
  // If the member is unreachable, one banner says so for the whole page.
  const isStale = error !== undefined && !isDisconnected.value && props.isFailureExpected !== true;
  return (
    <>
      {isStale && (
        <Notice tone={isWaiting ? 'neutral' : 'warning'}>
          Last updated {formatTime(resource.loadedAt)}. {!isWaiting && messageOfLoad(error)}
        </Notice>
      )}
      <div class={isStale ? 'loaded stale' : 'loaded'}>{props.children(data)}</div>
    </>
  );
}
