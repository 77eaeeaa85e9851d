/** A line chart over time. A `null` value is drawn as a gap. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { formatMeasurement, formatTime } from '../format.js';
import { theme } from '../shell/theme.js';
import 'uplot/dist/uPlot.min.css';
import '../styles/chart.css';

const HEIGHT_PX = 200;

export interface Series {
  readonly label: string;
  readonly values: readonly (number | null)[];
}

export interface ChartProps {
  readonly title: string;
  /** Appended to each value, also on the axis. */
  readonly unit: string;
  /** Unix seconds. */
  readonly times: readonly number[];
  /** One or two series, parallel to `times`. */
  readonly series: readonly Series[];
  /** Shown if there is no value. */
  readonly empty: string;
}

export function Chart({ title, unit, times, series, empty }: ChartProps): JSX.Element {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const hovered = useSignal<number | undefined>(undefined);
  useEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    const options = optionsFor(element, series.length, unit, (index) => (hovered.value = index));
    const created = new UPlot(options, undefined, element);
    plot.current = created;
    const observer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT_PX }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme.value]);
  useEffect(() => {
    plot.current?.setData([[...times], ...series.map(({ values }) => [...values])]);
  }, [times, theme.value]);

  const format = (value: number | null | undefined): string =>
    value === null || value === undefined ? '–' : `${formatMeasurement(value)}${unit}`;
  const known = series.flatMap(({ values }) => values.filter((value) => value !== null));
  const hoveredTime = hovered.value === undefined ? undefined : times[hovered.value];
  return (
    <figure class="chart">
      <figcaption>
        <div>
          <h3>{title}</h3>
          <span class="muted">
            {hoveredTime === undefined ? 'Latest' : formatTime(hoveredTime * 1_000)}
          </span>
        </div>
        {series.map(({ label, values }, index) => (
          <div key={label} class={`series-${index + 1}`}>
            <strong>
              {format(hovered.value === undefined ? latest(values) : values[hovered.value])}
            </strong>
            <span class="muted">{label}</span>
          </div>
        ))}
      </figcaption>
      <div
        ref={container}
        class="plot"
        role="img"
        aria-label={
          known.length === 0
            ? `${title}: ${empty}`
            : `${title}: between ${format(Math.min(...known))} and ${format(Math.max(...known))}`
        }
      />
      {known.length === 0 && (
        <p class="muted" aria-hidden="true">
          {empty}
        </p>
      )}
    </figure>
  );
}

/** The newest steps may still be incomplete. An older value is not the latest state. */
function latest(values: Series['values']): number | null | undefined {
  return values.slice(-3).findLast((value) => value !== null);
}

function optionsFor(
  element: HTMLElement,
  seriesCount: number,
  unit: string,
  onHover: (index: number | undefined) => void,
): UPlot.Options {
  const style = getComputedStyle(element);
  const color = (name: string): string => style.getPropertyValue(name);
  const axis = {
    stroke: color('--text-muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const clock = (seconds: number): string =>
    new Date(seconds * 1_000).toLocaleTimeString(undefined, { timeStyle: 'short' });
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    // Pad the right side, because the last label of the time axis extends beyond the plot.
    padding: [10, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(1, (max ?? 0) * 1.15)] } },
    axes: [
      { ...axis, size: 28, space: 90, grid: { show: false }, values: (_, all) => all.map(clock) },
      {
        ...axis,
        size: 68,
        space: 36,
        grid: { stroke: color('--border'), width: 1 },
        values: (_, all) => all.map((value) => `${formatMeasurement(value)}${unit}`),
      },
    ],
    series: [
      {},
      ...Array.from({ length: seriesCount }, (_, index): UPlot.Series => {
        const stroke = color(`--series-${index + 1}`);
        return {
          stroke,
          width: 1.75,
          ...(index === 0 && { fill: `${stroke}22` }),
          points: { show: false, size: 4, fill: stroke, filter: isolatedPoints },
        };
      }),
    ],
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? undefined)] },
  };
}

/** A value between two gaps has no line, so it is drawn as a point. */
function isolatedPoints(plot: UPlot, series: number): number[] {
  const values = Array.from(plot.data[series] ?? []);
  const has = (index: number): boolean => typeof values[index] === 'number';
  return [...values.keys()].filter((index) => has(index) && !has(index - 1) && !has(index + 1));
}
