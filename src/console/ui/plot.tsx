/** A line plot over time, drawn by uPlot. Its legend shows the latest or the hovered values. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { useStore } from '../store.js';
import { formatBytes, formatTime } from './format.js';
import { isDark } from './theme.js';

const HEIGHT = 150;
const COLORS = 6;
const SPAN_MS_MIN = 60_000;
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, power) => 2 ** power);
const FONT = '11px system-ui, sans-serif';

export type Series = {
  readonly label: string;
  /** One for each time. Null leaves a gap. */
  readonly values: readonly (number | null)[];
};

type PlotProps = {
  readonly title: string;
  /** Ascending, in milliseconds since 1970. */
  readonly times: readonly number[];
  readonly series: readonly Series[];
  readonly format: (value: number | null | undefined) => string;
};

export function Plot(props: PlotProps): JSX.Element {
  const { title, times, series, format } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | null>(null);
  const shape = JSON.stringify([useStore(isDark), series.map(({ label }) => label)]);
  useEffect(() => {
    const element = container.current as HTMLDivElement;
    const made = new UPlot(optionsOf(props, element), dataOf(props), element);
    plot.current = made;
    // Resizing inside the callback would trigger it again in the same frame.
    const resize = (): void => made.setSize({ width: element.clientWidth, height: HEIGHT });
    const observer = new ResizeObserver(() => requestAnimationFrame(resize));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [shape]);
  useEffect(() => plot.current?.setData(dataOf(props)), [times, series]);
  const latest = series.map(({ label, values }) => `${label} ${format(values.at(-1))}`).join(', ');
  return (
    <figure class="plot">
      <figcaption>{title}</figcaption>
      <div ref={container} role="img" aria-label={`${title}: ${latest}`} />
    </figure>
  );
}

function dataOf({ times, series }: PlotProps): UPlot.AlignedData {
  return [times, ...series.map(({ values }) => values)] as UPlot.AlignedData;
}

function optionsOf({ series, format }: PlotProps, element: HTMLElement): UPlot.Options {
  const style = getComputedStyle(element);
  const color = (name: string): string => style.getPropertyValue(`--${name}`);
  const grid = { stroke: color('line'), width: 1 };
  const axis = { stroke: color('muted'), font: FONT, grid, ticks: { show: false } };
  const clock = (ms: number): string => formatTime(ms).slice(11, 19);
  const hoveredOrLatest =
    (text: PlotProps['format']): UPlot.Series.Value =>
    (self, value, seriesIndex, index) =>
      text(index === null ? self.data[seriesIndex]?.at(-1) : value);
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 24, 0, 0],
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: {
        range: (_self, min, max) => {
          const end = max ?? Date.now();
          return [Math.min(min ?? end, end - SPAN_MS_MIN), end];
        },
      },
      y: { range: (_self, _min, max) => [0, max > 0 ? max * 1.1 : 1] },
    },
    axes: [
      { ...axis, size: 24, space: 80, values: (_self, ticks) => ticks.map(clock) },
      {
        ...axis,
        ...(format === formatBytes && { incrs: POWERS_OF_TWO }),
        size: 72,
        values: (_self, ticks) => ticks.map((tick) => format(tick)),
      },
    ],
    series: [
      { label: 'Time', value: hoveredOrLatest((ms) => (ms ? clock(ms) : '–')) },
      ...series.map(({ label }, i) => ({
        label,
        stroke: color(`series-${i % COLORS}`),
        width: 2,
        points: { show: false },
        value: hoveredOrLatest(format),
      })),
    ],
  };
}
