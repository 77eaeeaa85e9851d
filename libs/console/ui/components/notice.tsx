import { CircleAlert, CircleCheck, Info, TriangleAlert, type LucideIcon } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import type { Tone } from './badge.js';

export const TONE_ICONS: Readonly<Record<Tone, LucideIcon>> = {
  neutral: Info,
  info: Info,
  good: CircleCheck,
  warning: TriangleAlert,
  critical: CircleAlert,
};

/** A highlighted message. Screen readers announce a critical one when it appears. */
export function Notice(props: {
  readonly tone?: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { tone = 'info' } = props;
  const Icon = TONE_ICONS[tone];
  return (
    <div class={`notice ${tone}`} role={tone === 'critical' ? 'alert' : undefined}>
      <Icon size={18} aria-hidden />
      <div>{props.children}</div>
    </div>
  );
}
