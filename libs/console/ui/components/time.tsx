import type { JSX } from 'preact';
import { clockOffsetMs, now } from '../api/clock.js';
import { formatRelative, formatTime } from '../format.js';

/** A time of the member's clock, such as `5 minutes ago`. The tooltip has the date. */
export function Time(props: {
  readonly value: string | number;
  /** Shows the date and time instead. */
  readonly absolute?: boolean;
}): JSX.Element {
  const date = new Date(props.value);
  if (Number.isNaN(date.getTime())) return <>{props.value}</>;
  const absolute = formatTime(props.value);
  return (
    <time dateTime={date.toISOString()} title={absolute}>
      {props.absolute === true
        ? absolute
        : formatRelative(date.getTime() - now.value - clockOffsetMs.value)}
    </time>
  );
}
