import type { JSX } from 'preact';
import { useLoader } from '../../api/resource.js';
import { Details } from '../../components/details.js';
import { Dialog } from '../../components/dialog.js';
import { Loaded } from '../../components/states.js';
import { CellValue } from './cell-value.js';
import { loadDetails, type Listing } from './requests.js';

/** The details of one row. */
export function RowDialog(props: {
  readonly listing: Listing;
  readonly rowKey: string;
}): JSX.Element {
  const { listing, rowKey } = props;
  const details = useLoader(rowKey, (signal) => loadDetails(listing, rowKey, signal));
  return (
    <Dialog title="Details" wide>
      <Loaded resource={details}>
        {({ columns, cells }) => (
          <Details
            items={columns.map((column, index) => [
              column.label,
              <CellValue key={index} column={column} cell={cells[index] ?? null} exact />,
            ])}
          />
        )}
      </Loaded>
    </Dialog>
  );
}
