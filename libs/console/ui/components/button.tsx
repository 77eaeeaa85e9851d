import type { LucideIcon } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';

export interface ButtonProps {
  readonly variant?: 'default' | 'primary' | 'danger' | 'quiet';
  readonly small?: boolean;
  readonly icon?: LucideIcon;
  /** The accessible name, if the text is missing or does not identify the target: `Remove n2`. */
  readonly label?: string;
  readonly type?: 'button' | 'submit';
  readonly disabled?: boolean;
  /** Shows a spinner and ignores clicks. Unlike `disabled`, it keeps the keyboard focus. */
  readonly busy?: boolean;
  readonly onClick?: () => void;
  readonly children?: ComponentChildren;
}

export function Button(props: ButtonProps): JSX.Element {
  const { variant = 'default', icon: Icon, label, busy = false, children } = props;
  return (
    <button
      type={props.type ?? 'button'}
      class={`button ${variant}${props.small === true ? ' small' : ''}`}
      aria-label={label}
      title={children === undefined ? label : undefined}
      disabled={props.disabled}
      aria-disabled={busy}
      onClick={(event) => (busy ? event.preventDefault() : props.onClick?.())}
    >
      {busy ? <span class="spinner" /> : Icon && <Icon size={16} aria-hidden />}
      {children}
    </button>
  );
}
