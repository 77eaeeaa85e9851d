import type { ListPage } from '@microcluster/nest/lists';
import { ChevronFirst, ChevronLast, ChevronLeft, ChevronRight } from 'lucide-preact';
import type { JSX } from 'preact';
import { formatNumber } from '../../format.js';
import { setParameters } from '../../shell/parameters.js';
import { Button } from '../button.js';
import { withValues } from '../field.js';

/** Shows the position in a list, and edits the URL's parameter `offset`. */
export function Pager({ page }: { readonly page: ListPage<unknown> }): JSX.Element | null {
  const { offset, limit, total, rows } = page;
  if (total === 0) return null;
  const current = Math.ceil(offset / limit) + 1;
  const last = Math.ceil(total / limit);
  const goTo = (number: number): void =>
    setParameters({ offset: number <= 1 ? undefined : String((number - 1) * limit) });
  const button = (icon: typeof ChevronLeft, label: string, number: number): JSX.Element => (
    <Button
      small
      icon={icon}
      label={label}
      disabled={number < 1 || number > last || number === current}
      onClick={() => goTo(number)}
    />
  );
  return (
    <div class="panel-footer">
      <span class="muted" role="status">
        {formatNumber(offset + 1)}–{formatNumber(offset + rows.length)} of {formatNumber(total)}
      </span>
      {last > 1 && (
        <form class="actions pager" onSubmit={withValues((form) => goTo(Number(form.get('page'))))}>
          {button(ChevronFirst, 'First page', 1)}
          {button(ChevronLeft, 'Previous page', current - 1)}
          <input
            key={current}
            name="page"
            type="number"
            aria-label="Page"
            required
            min={1}
            max={last}
            defaultValue={current}
          />
          <span class="muted">of {formatNumber(last)}</span>
          {button(ChevronRight, 'Next page', current + 1)}
          {button(ChevronLast, 'Last page', last)}
        </form>
      )}
    </div>
  );
}
