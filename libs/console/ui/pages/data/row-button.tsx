import { Maximize2 } from 'lucide-preact';
import type { VNode } from 'preact';
import { Button } from '../../components/button.js';
import { openDialog } from '../../components/dialog.js';
import type { Column } from '../../components/table.js';
import { formatNumber } from '../../format.js';

/** The column whose button opens a row. It comes first, so that it is visible in a wide table. */
export function rowButtonColumn<Row>(
  positionOf: (row: Row) => number,
  dialogOf: (row: Row, title: string) => VNode,
): Column<Row> {
  return {
    title: 'Open',
    kind: 'actions',
    render(row) {
      const number = formatNumber(positionOf(row) + 1);
      return (
        <Button
          variant="quiet"
          small
          icon={Maximize2}
          label={`Open row ${number}`}
          onClick={() => openDialog(dialogOf(row, `Row ${number}`))}
        />
      );
    },
  };
}
