import type { ComponentChildren, JSX } from 'preact';

export type Tone = 'neutral' | 'good' | 'warning' | 'critical' | 'info';

/** A short status. Its text must carry the meaning without the color. */
export function Badge(props: {
  readonly tone?: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  return <span class={`badge ${props.tone ?? 'neutral'}`}>{props.children}</span>;
}

export function Badges({ names }: { readonly names: readonly string[] }): JSX.Element {
  return (
    <div class="actions">
      {names.map((name) => (
        <Badge key={name}>{name}</Badge>
      ))}
    </div>
  );
}
