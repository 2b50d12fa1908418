import { useState } from 'preact/hooks';
import type { History } from '../../api/history';
import { Charts } from '../../charts/Charts';
import { Answered, Empty, Loading } from '../../parts/Answered';
import { Card, Scrolls } from '../../parts/Card';
import { CatchUps } from '../../parts/CatchUps';
import { Choice } from '../../parts/Choice';
import { Events } from '../../parts/Events';
import { Moves } from '../../parts/Moves';
import { overview } from '../../state/live';
import { addressOf } from '../../state/route';
import { type Answer, useAnswer } from '../../state/useAnswer';
import { ClusterLinks, useClusters } from './ClusterLinks';
import { DatacenterMap } from './DatacenterMap';
import { DatacenterRow } from './DatacenterRow';
import { Verdict } from './Verdict';

const minute = 60_000;
const spans = [[5 * minute, '5 min'], [15 * minute, '15 min'], [60 * minute, '1 hour']] as const;

function Traffic({ history }: { history: Answer<History> }) {
  const [span, setSpan] = useState<number>(60 * minute);
  return (
    <Card title="Traffic" tools={<Choice name="Time span" options={spans} value={span} onChange={setSpan} />}>
      <Answered answer={history}>
        {value => {
          const [first, last] = [value.at[0], value.at.at(-1)];
          if (first === undefined || last === undefined) return <Empty title="No metrics yet">The first ones take a few seconds.</Empty>;

          // A young system fills the width with what it has.
          const to = Math.max(last + value.stepMs / 2, value.events[0]?.at ?? 0);
          return <Charts history={value} from={Math.min(to - minute, Math.max(first, to - span))} to={to} />;
        }}
      </Answered>
    </Card>
  );
}

export function OverviewScreen() {
  const history = useAnswer<History>('api/history', { everyMs: 2_500 });
  const seen = overview.value;
  const clusters = useClusters();
  return (
    <>
      <Verdict writeP99={history.value?.writeP99.at(-1)} />
      <section class="card datacenters" aria-labelledby="datacenters-title">
        <div class="map-side">
          <h2 id="datacenters-title">Datacenters</h2>
          {seen && <DatacenterMap datacenters={seen.datacenters} />}
        </div>
        <div class="datacenter-rows">
          {seen?.datacenters.map(one => (
            <DatacenterRow key={one.name} datacenter={one}><ClusterLinks answer={clusters} datacenter={one.name} /></DatacenterRow>
          )) ?? <Loading />}
        </div>
      </section>
      <CatchUps />
      <Traffic history={history} />
      <div class="columns wide-first">
        <Card title="Events" tools={<a href={addressOf('incident')}>Incidents</a>}>
          <Answered answer={history}>
            {({ events }) => (events.length
              ? <Scrolls name="Events"><Events events={events} /></Scrolls>
              : <Empty title="No events yet">Lost silos and new leaders appear here.</Empty>)}
          </Answered>
        </Card>
        <Moves />
      </div>
    </>
  );
}
