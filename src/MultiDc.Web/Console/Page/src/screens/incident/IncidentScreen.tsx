import { ShieldCheck } from 'lucide-preact';
import type { History, Incident, Incidents } from '../../api/history';
import { Charts } from '../../charts/Charts';
import { age, capital, day, time } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card, Scrolls } from '../../parts/Card';
import { Events } from '../../parts/Events';
import { siloTime } from '../../state/live';
import { playground } from '../../state/playground';
import { addressOf, route } from '../../state/route';
import { useAnswer } from '../../state/useAnswer';
import { Steps } from './Steps';

const leastMarginMs = 30_000;

function Around({ incident: { lastHeard, back, caughtUp } }: { incident: Incident }) {
  const answer = useAnswer<History>('api/history', { everyMs: 2_500 });
  return (
    <Card title="Traffic around it">
      <Answered answer={answer}>
        {history => {
          const [first, last] = [history.at[0] ?? Infinity, history.at.at(-1) ?? 0];
          const end = caughtUp ?? back ?? last;
          if (end < first) return <Empty title="No figures of that time">Silos keep those of the last hour.</Empty>;
          const margin = Math.max(leastMarginMs, (end - lastHeard) / 2);
          const from = Math.max(lastHeard - margin, first - leastMarginMs);
          return <Charts history={history} from={from} to={Math.max(end, lastHeard, Math.min(last, end + margin))} />;
        }}
      </Answered>
    </Card>
  );
}

function Others({ incidents, chosen }: { incidents: Incident[]; chosen: Incident }) {
  return (
    <Card title="All incidents">
      <Scrolls name="All incidents">
        <ul class="list incidents">
          {incidents.map(one => (
            <li key={`${one.lastHeard} ${one.title}`}>
              <a href={addressOf('incident', one.lastHeard, one.datacenter)} aria-current={one === chosen}>{capital(one.title)}</a>
              <small class="spread">
                <span>{day(one.lastHeard)}, {time(one.lastHeard)}</span>
                <span>{age((one.back ?? siloTime.value) - one.lastHeard)}{one.back === null && ' so far'}</span>
              </small>
            </li>
          ))}
        </ul>
      </Scrolls>
    </Card>
  );
}

/** The one that the address names, or the latest. Another silo may know it by a slightly different time. */
function choose(incidents: Incident[]) {
  const [, at, datacenter] = route.value;
  const distance = (one: Incident) => Math.abs(one.lastHeard - Number(at));
  const near = incidents.filter(one => distance(one) < 5_000 && one.datacenter === (datacenter ?? one.datacenter));
  return near.sort((a, b) => distance(a) - distance(b))[0] ?? incidents[0];
}

export function IncidentScreen() {
  const answer = useAnswer<Incidents>('api/incidents', { everyMs: 1_000 });
  return (
    <Answered answer={answer}>
      {({ incidents }) => {
        const incident = choose(incidents);
        if (!incident) {
          return (
            <div class="card">
              <Empty title="No incident" Icon={ShieldCheck}>
                When a datacenter or a silo stops answering, the silos record it, also while nobody looks.
                {playground.value && ' Kill a datacenter to see one.'}
              </Empty>
            </div>
          );
        }

        return (
          <>
            <Steps incident={incident} all={incidents} />
            <div class="columns wide-first">
              <Card title="Timeline"><Events events={incident.timeline} since={incident.lastHeard} /></Card>
              <Others incidents={incidents} chosen={incident} />
            </div>
            <Around incident={incident} />
          </>
        );
      }}
    </Answered>
  );
}
