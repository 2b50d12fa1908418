import { ShieldCheck } from 'lucide-preact';
import type { Downtime, History, Incident, Incidents } from '../../api/history';
import { Charts } from '../../charts/Charts';
import { age, capital, day, time } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Badge } from '../../parts/Badge';
import { Card, Scrolls } from '../../parts/Card';
import { Events } from '../../parts/Events';
import { siloTime } from '../../state/live';
import { playground } from '../../state/playground';
import { addressOf, route } from '../../state/route';
import { useAnswer } from '../../state/useAnswer';
import { choose, overlaps } from './choose';
import { DowntimeCard, titleOf } from './DowntimeCard';
import { Steps } from './Steps';

const leastMarginMs = 30_000;

function Around({ start, until }: { start: number; until: number | null }) {
  const answer = useAnswer<History>('api/history', { everyMs: 2_500 });
  return (
    <Card title="Traffic around the incident">
      <Answered answer={answer}>
        {history => {
          const [first, last] = [history.at[0] ?? Infinity, history.at.at(-1) ?? 0];
          const end = until ?? last;
          if (end < first) return <Empty title="No metrics for that time">Silos keep metrics for one hour.</Empty>;
          const margin = Math.max(leastMarginMs, (end - start) / 2);
          const from = Math.max(start - margin, first - leastMarginMs);
          return <Charts history={history} from={from} to={Math.max(end, start, Math.min(last, end + margin))} />;
        }}
      </Answered>
    </Card>
  );
}

function Span({ from, to }: { from: number; to: number | null }) {
  return (
    <small class="spread">
      <span>{day(from)}, {time(from)}</span>
      <span>{age((to ?? siloTime.value) - from)}{to === null && ' so far'}</span>
    </small>
  );
}

function Others({ all: { incidents, downtimes = [] }, chosen }: { all: Incidents; chosen: Downtime | Incident }) {
  return (
    <Card title="All incidents">
      <Scrolls name="All incidents">
        <ul class="list incidents">
          {downtimes.map(one => (
            <li key={one.from}>
              <p class="spread">
                <a href={addressOf('incident', 'down', one.from)} aria-current={one === chosen}>{titleOf(one)}</a>
                <Badge tone="bad">Downtime</Badge>
              </p>
              <Span from={one.from} to={one.to} />
            </li>
          ))}
          {incidents.map(one => (
            <li key={`${one.lastHeard} ${one.title}`}>
              <p class="spread">
                <a href={addressOf('incident', one.lastHeard, one.datacenter)} aria-current={one === chosen}>{capital(one.title)}</a>
                {one.stoppedService && <Badge tone="bad">Stopped the service</Badge>}
              </p>
              <Span from={one.lastHeard} to={one.back} />
            </li>
          ))}
        </ul>
      </Scrolls>
    </Card>
  );
}

/** The chosen one's card and span, and what belongs into its timeline too. */
function describe(chosen: Downtime | Incident, { incidents, downtimes = [] }: Incidents) {
  if ('from' in chosen) {
    const related = incidents.filter(one => overlaps(chosen, one));
    return { card: <DowntimeCard downtime={chosen} incidents={related} />, start: chosen.from, end: chosen.to, related };
  }

  const related = downtimes.filter(one => overlaps(one, chosen));
  return { card: <Steps incident={chosen} all={incidents} />, start: chosen.lastHeard, end: chosen.caughtUp ?? chosen.back, related };
}

export function IncidentScreen() {
  const answer = useAnswer<Incidents>('api/incidents', { everyMs: 1_000 });
  return (
    <Answered answer={answer}>
      {all => {
        const chosen = choose(all, route.value);
        if (!chosen) {
          return (
            <div class="card">
              <Empty title="No incident" Icon={ShieldCheck}>
                When a datacenter or a silo stops answering, the silos record it, even while the console is closed.
                {playground.value && ' Kill a datacenter to see one.'}
              </Empty>
            </div>
          );
        }

        const { card, start, end, related } = describe(chosen, all);
        const events = [...related, chosen].flatMap(one => one.timeline)
          .sort((a, b) => a.at - b.at || Number(a.kind === 'change') - Number(b.kind === 'change'));
        return (
          <>
            {card}
            <div class="columns wide-first">
              <Card title="Timeline"><Events events={events} since={start} /></Card>
              <Others all={all} chosen={chosen} />
            </div>
            <Around start={start} until={end} />
          </>
        );
      }}
    </Answered>
  );
}
