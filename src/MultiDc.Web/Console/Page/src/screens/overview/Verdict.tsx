import type { Overview } from '../../api/history';
import { capital, count, duration, none, plural, rate, sentence } from '../../format';
import { icons, looks } from '../../parts/Badge';
import { Facts } from '../../parts/Card';
import { isStale, overview, state } from '../../state/live';

const answers = { safe: 'Yes, safe', noReserve: 'Serving without redundancy', down: 'Shards are down', unknown: 'Not known' };
const lines = 3;

function reasonsOf(seen: Overview | undefined): string[] {
  if (!seen) return [isStale.value ? 'no silo has reported' : 'waiting for the first report'];
  if (seen.state === 'safe') return ['Any one datacenter can fail now without losing an acknowledged write'];
  if (seen.isAsBuilt) return ['Nothing has failed', ...seen.reasons];
  return seen.reasons;
}

const share = (part: number, all: number) => <>{count(part)}<small> / {count(all)}</small></>;

/** The latency is the chart's last one, so that the screen has one figure for it. */
export function Verdict({ writeP99 }: { writeP99: number | null | undefined }) {
  const seen = isStale.value ? undefined : overview.value;
  const tone = seen?.isAsBuilt ? 'plain' : looks[state.value].tone;
  const Icon = icons[tone];
  const reasons = (isStale.value && overview.value ? ['the last report is too old for a verdict'] : reasonsOf(seen))
    .map(reason => <li key={reason}>{sentence(capital(reason))}</li>);
  const shownReasons = reasons.length > lines ? lines - 1 : lines;
  return (
    <section id="verdict" class="card" data-state={state.value} data-tone={tone} aria-labelledby="question">
      <span class="emblem"><Icon /></span>
      <div class="answer">
        <h2 id="question">Does every shard survive the loss of any one datacenter?</h2>
        <p>{answers[state.value]}</p>
        <ul>{reasons.slice(0, shownReasons)}</ul>
        {reasons.length > shownReasons && (
          <details><summary>{plural(reasons.length - shownReasons, 'more reason')}</summary><ul>{reasons.slice(shownReasons)}</ul></details>
        )}
      </div>
      <Facts class="figures" of={[
        ['Datacenters', seen ? share(seen.datacenters.filter(one => one.answers).length, seen.datacenters.length) : none],
        ['Shards serving', seen ? share(seen.shards - seen.unavailableShards, seen.shards) : none],
        ['Requests/s', rate(seen && seen.traffic.readsPerSecond + seen.traffic.writesPerSecond)],
        ['Write p99', duration(seen && writeP99)],
      ]} />
    </section>
  );
}
