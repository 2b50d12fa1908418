import { useMemo } from 'preact/hooks';
import type { History } from '../api/history';
import { brief, duration, rate } from '../format';
import { hueOf } from '../state/live';
import { Chart } from './Chart';
import type { Line, Scene } from './plot';

const dashes = [[], [5, 3], [2, 2], [8, 2, 2, 2], [10, 4], [1, 4], [6, 2, 1, 2, 1, 2]];

function scenesOf(history: History, from: number, to: number) {
  // A figure stands in the middle of its step. At the start, a dip would come before its cause.
  const middles = history.at.map(at => at + history.stepMs / 2);
  const isInside = middles.map(at => at >= from - history.stepMs && at <= to + history.stepMs);
  const cut = <T,>(values: T[]) => values.filter((_, i) => isInside[i]);
  const scene = (...lines: Omit<Line, 'dash'>[]): Scene => ({
    from, to, at: cut(middles),
    lines: lines.map((line, i) => ({ ...line, dash: dashes[i % dashes.length] ?? [], values: cut(line.values) })),
    outages: history.outages.filter(outage => outage.from <= to && (outage.to ?? to) >= from),
    downtimes: history.downtimes?.filter(downtime => downtime.from <= to && (downtime.to ?? to) >= from) ?? [],
    events: history.events.filter(event => event.at >= from && event.at <= to),
  });
  return {
    requests: scene(
      { name: 'Writes', colour: '--accent', values: history.writesPerSecond, isFilled: true },
      { name: 'Reads', colour: '--second', values: history.readsPerSecond }),
    latency: scene(
      { name: 'Writes', colour: '--accent', values: history.writeP99, isFilled: true },
      { name: 'Reads', colour: '--second', values: history.readP99 }),
    errors: scene({ name: 'Not served', colour: '--bad-mark', values: history.errorsPerSecond, isFilled: true }),
    datacenters: scene(...history.datacenters.map(({ name, requestsPerSecond }) =>
      ({ name, colour: `--hue-${Math.max(0, hueOf(name))}`, values: requestsPerSecond }))),
  };
}

/** The figures between two times. */
export function Charts({ history, from, to }: { history: History; from: number; to: number }) {
  const scenes = useMemo(() => scenesOf(history, from, to), [history, from, to]);
  return (
    <>
      <div class="charts">
        <Chart id="requests" title="Requests per second" scene={scenes.requests} format={rate} label={brief} />
        <Chart id="latency" title="Latency, 99th percentile" scene={scenes.latency} format={duration} label={duration} />
        <Chart id="datacenters" title="Requests per second by leader" scene={scenes.datacenters} format={rate} label={brief} />
        <Chart id="errors" title="Errors per second" scene={scenes.errors} format={rate} label={brief} />
      </div>
      <p class="key">
        <span><i class="key-downtime" />No service</span><span><i class="key-outage" />Datacenter or silo unreachable</span>
        <span><i class="key-loss" />Outage or pause</span><span><i />Other event</span>
      </p>
    </>
  );
}
