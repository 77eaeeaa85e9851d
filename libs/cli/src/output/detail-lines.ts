/** Prints facts as lines with a label. */
import { escapeControls } from '@microcluster/nest/operator-input';

export interface Detail {
  readonly label: string;
  readonly text: string;
}

export function detailLines(details: readonly Detail[]): string {
  return details.map(({ label, text }) => `${escapeControls(`${label}: ${text}`)}\n`).join('');
}
