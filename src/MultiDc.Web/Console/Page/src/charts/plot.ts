import uPlot from 'uplot';
import type { History } from '../api/history';
import { time } from '../format';

export interface Line {
  name: string;
  /** The name of a CSS variable. */
  colour: string;
  /** Tells lines apart without colour. */
  dash: number[];
  isFilled?: boolean;
  values: (number | null)[];
}

/** What a chart shows now. Times are Unix milliseconds. */
export interface Scene extends Required<Pick<History, 'at' | 'outages' | 'downtimes' | 'events'>> {
  from: number;
  to: number;
  lines: Line[];
}

const seconds = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600];

/** Shades outages and downtimes, and puts a mark above each event: a triangle for a loss, a dot for all else. */
function drawMarks(plot: uPlot, { outages, downtimes, events, to }: Scene, colour: (name: string) => string) {
  const { ctx, bbox: { left, top, width, height } } = plot;
  const unit = uPlot.pxRatio;
  const xOf = (at: number) => Math.min(left + width, Math.max(left, plot.valToPos(at, 'x', true)));
  ctx.save();
  ctx.fillStyle = `${colour('--warn-mark')}24`;
  ctx.beginPath();
  for (const outage of outages) ctx.rect(xOf(outage.from), top, Math.max(unit, xOf(outage.to ?? to) - xOf(outage.from)), height);
  ctx.fill();
  for (const downtime of downtimes) {
    const [x, length] = [xOf(downtime.from), Math.max(unit, xOf(downtime.to ?? to) - xOf(downtime.from))];
    ctx.clearRect(x, top, length, height);
    ctx.fillStyle = `${colour('--bad-mark')}33`;
    ctx.fillRect(x, top, length, height);

    // The bar tells it from an outage without colour.
    ctx.fillStyle = colour('--bad-mark');
    ctx.fillRect(x, top, length, 3 * unit);
  }

  for (const { at, isLoss } of events.toSorted((a, b) => Number(a.isLoss) - Number(b.isLoss))) {
    const [x, y] = [xOf(at), top - 6 * unit];
    ctx.fillStyle = colour(isLoss ? '--bad-mark' : '--faint');
    ctx.beginPath();
    if (isLoss) {
      ctx.moveTo(x - 4 * unit, y - 3 * unit);
      ctx.lineTo(x + 4 * unit, y - 3 * unit);
      ctx.lineTo(x, y + 4 * unit);
    } else {
      ctx.arc(x, y, 2.5 * unit, 0, 2 * Math.PI);
    }

    ctx.fill();
  }

  ctx.restore();
}

/** Colours are read at each drawing, so a redraw follows light and dark. */
export function createPlot(parent: HTMLElement, scene: () => Scene, label: (value: number) => string, onPoint: (index?: number) => void) {
  const colour = (name: string) => getComputedStyle(parent).getPropertyValue(name).trim();
  const axis = { font: '11px Inter, system-ui, sans-serif', stroke: () => colour('--quiet'), ticks: { show: false } };
  return new uPlot({
    width: parent.clientWidth,
    height: parent.clientHeight,
    ms: 1,
    padding: [14, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts', scales: ['x', null] }, points: { size: 7 } },
    scales: {
      x: { range: () => [scene().from, scene().to] },
      y: { range: (_plot, _min, max) => [0, max > 0 ? uPlot.rangeNum(0, max, 0.1, true)[1] : 1] },
    },
    axes: [
      {
        ...axis, size: 24, gap: 6, space: 72, grid: { show: false }, incrs: seconds.map(one => one * 1000),
        values: (_plot, ticks, _axis, _space, step) => ticks.map(at => time(at).slice(0, step < 60_000 ? 8 : 5)),
      },
      {
        ...axis, size: 52, gap: 6, space: 30, grid: { stroke: () => colour('--line'), width: 1 },
        values: (_plot, ticks) => ticks.map(value => (value ? label(value) : '0')),
      },
    ],
    series: [{}, ...scene().lines.map(line => ({
      stroke: () => colour(line.colour),
      fill: () => (line.isFilled ? `${colour(line.colour)}1a` : 'transparent'),
      width: 1.6,
      dash: line.dash.map(length => length * uPlot.pxRatio),
      points: { show: false },
    }))],
    hooks: { drawAxes: [plot => drawMarks(plot, scene(), colour)], setCursor: [plot => onPoint(plot.cursor.idx ?? undefined)] },
  }, undefined, parent);
}
