import type { JSX } from 'preact';
import { encode } from 'uqr';

/** The capacity of the largest QR code, in bytes. */
const MAX_LENGTH = 2_953;

/** Black on white in both themes, because scanners expect that. Renders nothing if the text does not fit. */
export function QrCode(props: {
  readonly label: string;
  readonly text: string;
}): JSX.Element | null {
  if (props.text.length > MAX_LENGTH) return null;
  const { data, size } = encode(props.text, { border: 4 });
  const squares = data.flatMap((row, y) =>
    row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : '')),
  );
  return (
    <svg
      class="qr-code"
      role="img"
      aria-label={props.label}
      viewBox={`0 0 ${size} ${size}`}
      shape-rendering="crispEdges"
    >
      <rect width={size} height={size} fill="#fff" />
      <path d={squares.join('')} fill="#000" />
    </svg>
  );
}
