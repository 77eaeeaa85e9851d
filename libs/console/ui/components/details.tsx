import type { ComponentChildren, JSX } from 'preact';

/** The labeled values of one object. */
export function Details(props: {
  readonly items: readonly (readonly [label: string, value: ComponentChildren])[];
}): JSX.Element {
  return (
    <dl class="details">
      {props.items.map(([label, value], index) => (
        <div key={index}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
