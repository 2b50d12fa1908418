import type { Downtime, Incident } from '../../api/history';
import { age, count, day, plural, sentence, time } from '../../format';
import { Badge, LiveBadge } from '../../parts/Badge';
import { Card, Facts } from '../../parts/Card';
import { siloTime } from '../../state/live';

export const titleOf = ({ shardsDown, shards }: Downtime) =>
  (shardsDown < shards ? `No service in ${count(shardsDown)} of ${plural(shards, 'shard')}` : 'No service');

/** A time without service, and the incidents of that time. */
export function DowntimeCard({ downtime, incidents }: { downtime: Downtime; incidents: Incident[] }) {
  const { from, to, shardsDown, shards, seenFrom } = downtime;
  const tell = (lead: string, some: Incident[]) => some.length > 0 && `${lead}: ${sentence(some.map(one => one.title).join('; '))} `;
  return (
    <div id="downtime" data-from={from} data-to={to ?? undefined}>
      <Card
        title={`${titleOf(downtime)} for ${age((to ?? siloTime.value) - from)}`} note={day(from)}
        tools={to === null ? <LiveBadge tone="bad">Ongoing</LiveBadge> : <Badge tone="good">Service resumed</Badge>}
      >
        <Facts class="figures" of={[
          ['Stopped', time(from)],
          ['Resumed', to === null ? 'not yet' : time(to)],
          ['Shards down', `${count(shardsDown)} of ${count(shards)}`],
        ]} />
        <p class="card-foot">
          {tell('Cause', incidents.filter(one => one.stoppedService))}
          {tell('Lost before', incidents.filter(one => !one.stoppedService && one.lastHeard < from))}
          Seen from {seenFrom.join(', ')}.
        </p>
      </Card>
    </div>
  );
}
