/** The frames of a page and of its sections. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useErrorBoundary, useId } from 'preact/hooks';
import type { Resource } from '../api/resource.js';
import { PRODUCT_NAME } from '../branding.js';
import { Failure, Loaded } from './states.js';
import { Table, type TableProps } from './table.js';

interface FrameProps {
  readonly title: string;
  readonly description?: ComponentChildren;
  /** Buttons or filters beside the title. */
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Page({ title, description, actions, children }: FrameProps): JSX.Element {
  useEffect(() => {
    document.title = `${title} · ${PRODUCT_NAME}`;
  }, [title]);
  return (
    <>
      <div class="page-header">
        <div>
          <h1>{title}</h1>
          {description !== undefined && <p class="muted">{description}</p>}
        </div>
        <div class="actions">{actions}</div>
      </div>
      <ErrorBoundary>{children}</ErrorBoundary>
    </>
  );
}

/** Tables and states reach the panel's edges. Wrap other content in `<div class="padded">`. */
export function Panel({ title, description, actions, children }: FrameProps): JSX.Element {
  const id = useId();
  return (
    <section class="panel" aria-labelledby={id}>
      <div class="panel-header">
        <div>
          <h2 id={id}>{title}</h2>
          {description !== undefined && <p class="muted">{description}</p>}
        </div>
        <div class="actions">{actions}</div>
      </div>
      <ErrorBoundary>{children}</ErrorBoundary>
    </section>
  );
}

type TablePanelProps<Row> = Omit<FrameProps, 'children'> &
  Pick<TableProps<Row>, 'columns' | 'rowKey' | 'empty'> & {
    /** Go encodes an empty list as `null`. */
    readonly resource: Resource<readonly Row[] | null>;
  };

/** A panel that shows only the rows of a resource. Its title also names the table. */
export function TablePanel<Row>(props: TablePanelProps<Row>): JSX.Element {
  const { resource, columns, rowKey, empty, ...frame } = props;
  const table = { label: frame.title, columns, rowKey, empty };
  return (
    <Panel {...frame}>
      <Loaded resource={resource}>{(rows) => <Table {...table} rows={rows ?? []} />}</Loaded>
    </Panel>
  );
}

/** Keeps a rendering error from affecting the rest of the page. */
export function ErrorBoundary(props: { readonly children: ComponentChildren }): JSX.Element {
  const [error, reset] = useErrorBoundary(reportError);
  return error === undefined ? <>{props.children}</> : <Failure error={error} onRetry={reset} />;
}
