import { useEffect, useRef, useState } from 'preact/hooks';
import type uPlot from 'uplot';
import { capital, time } from '../format';
import { useWidth } from '../state/useWidth';
import { createPlot, type Scene } from './plot';

interface Props {
  id: string;
  title: string;
  scene: Scene;
  /** For the legend, and for the axis. */
  format: (value: number | null | undefined) => string;
  label: (value: number) => string;
}

const dark = matchMedia('(prefers-color-scheme: dark)');

/** The legend has the latest figures, or those under the pointer. */
export function Chart({ id, title, scene, format, label }: Props) {
  const [box, width] = useWidth();
  const plot = useRef<uPlot | undefined>(undefined);
  const latest = useRef(scene);
  const [pointed, setPointed] = useState<number | undefined>(undefined);
  latest.current = scene;
  const { at, lines, events, outages, from, to } = scene;

  useEffect(() => {
    if (!box.current) return;
    const made = plot.current = createPlot(box.current, () => latest.current, label, setPointed);
    const redraw = () => made.redraw(false, true);
    dark.addEventListener('change', redraw);
    return () => {
      dark.removeEventListener('change', redraw);
      made.destroy();
    };
  }, [lines.map(line => line.name + line.colour).join()]);
  useEffect(() => { if (width) plot.current?.setSize({ width, height: plot.current.height }); }, [width]);
  useEffect(() => plot.current?.setData([at, ...lines.map(line => line.values)]), [scene]);

  const pointedAt = pointed === undefined ? undefined : at[pointed];
  const shownAt = pointedAt ?? at.at(-1);
  const reach = Math.max((to - from) / 80, (at[1] ?? 0) - (at[0] ?? 0));
  const near = pointedAt === undefined ? [] : events.filter(event => Math.abs(event.at - pointedAt) <= reach).reverse().slice(0, 4);
  return (
    <figure
      class="chart" data-chart={id} data-from={from} data-to={to} data-outages={JSON.stringify(outages)}
      data-marks={JSON.stringify(events.map(event => event.at))}
      data-points={at.filter((_, i) => lines.some(line => line.values[i] != null)).length}
    >
      <figcaption>
        <span class="spread"><strong>{title}</strong><span class="quiet">{shownAt !== undefined && time(shownAt)}</span></span>
        <span class="legend">
          {lines.map(({ name, colour, dash, values }) => (
            <span key={name}>
              <svg width="16" height="4" aria-hidden="true">
                <path d="M0 2h16" stroke-width="2" stroke-dasharray={dash.join(' ')} style={{ stroke: `var(${colour})` }} />
              </svg>
              {name} <b>{format(values[pointed ?? at.length - 1])}</b>
            </span>
          ))}
        </span>
      </figcaption>
      <div class="plot" ref={box} role="img" aria-label={`${title}, from ${time(from)} to ${time(to)}`} />
      {near.length > 0 && <ul class="tip">{near.map(one => <li key={one.text}><b>{time(one.at)}</b> {capital(one.text)}</li>)}</ul>}
    </figure>
  );
}
