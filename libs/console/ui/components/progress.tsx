import type { JSX } from 'preact';
import type { Tone } from './badge.js';

/** A progress bar with a caption. */
export function Progress(props: {
  readonly label: string;
  /** From 0 to 1, or `undefined` if the total is unknown. */
  readonly fraction: number | undefined;
  /** Shown beside the label, such as `3 MiB of 10 MiB`. */
  readonly detail?: string;
  /** Use `meter` for a quantity that is not the progress of a task. */
  readonly role?: 'meter';
  readonly tone?: Tone | undefined;
}): JSX.Element {
  const { label, fraction } = props;
  const percent = fraction === undefined ? undefined : Math.round(fraction * 100);
  return (
    <div class="progress">
      <div>
        <span>{label}</span>
        <span class="muted">{props.detail}</span>
      </div>
      <div
        class={`bar ${props.tone ?? ''}`}
        role={props.role ?? 'progressbar'}
        aria-label={label}
        aria-valuenow={percent}
      >
        <i style={percent === undefined ? {} : { width: `${percent}%` }} />
      </div>
    </div>
  );
}
