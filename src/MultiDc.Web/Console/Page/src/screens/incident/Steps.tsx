import type { Incident } from '../../api/history';
import { age, capital, day, duration, exactTime, plural, sentence } from '../../format';
import { Badge, LiveBadge } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { eventIcons } from '../../parts/Events';
import { siloTime } from '../../state/live';

const steps = [
  ['lastHeard', 'Last heard', 'bad'],
  ['elected', 'Leaders elected', 'plain'],
  ['firstCommit', 'First commit', 'plain'],
  ['back', 'Back', 'good'],
  ['caughtUp', 'Caught up', 'good'],
] as const;

function Progress({ incident: { lastHeard, back, caughtUp } }: { incident: Incident }) {
  if (back === null) return <LiveBadge tone="bad">Ongoing for {age(siloTime.value - lastHeard)}</LiveBadge>;
  if (caughtUp === null) return <LiveBadge tone="warn">Catching up</LiveBadge>;
  return <Badge tone="good">Caught up after {duration(caughtUp - lastHeard)}</Badge>;
}

/** The five steps from the loss to the recovery. */
export function Steps({ incident, all }: { incident: Incident; all: Incident[] }) {
  const { title, datacenter, lastHeard, back, caughtUp, shardsElected, cause, stoppedService, recurrences } = incident;
  const heading = `${capital(title)}${stoppedService ? ', and service stopped' : ''}`;

  // Without a majority, the election comes only after the return.
  const ordered = steps.every(([step]) => incident[step] !== null)
    ? [...steps].sort(([one], [other]) => (incident[one] ?? 0) - (incident[other] ?? 0))
    : steps;
  const meanwhile = all.filter(one => one !== incident && one.lastHeard < (back ?? Infinity) && lastHeard < (one.back ?? Infinity));
  return (
    <div id="incident" data-datacenter={datacenter}>
      <Card title={heading} note={day(lastHeard)} tools={<Progress incident={incident} />}>
        <ol class="steps">
          {ordered.map(([step, name, tone]) => {
            const [at, Icon] = [incident[step], eventIcons[step]];
            const missing = caughtUp !== null ? 'none' : tone === 'plain' ? 'none so far' : 'not yet';
            return (
              <li key={step} data-step={step} data-at={at ?? undefined} data-tone={at === null ? 'unknown' : tone}>
                <span class="emblem"><Icon /></span>
                <span>{name}</span>
                <strong>{at === null ? missing : step === 'lastHeard' ? '0 s' : `+${duration(Math.max(0, at - lastHeard))}`}</strong>
                <small>{at !== null && exactTime(at)}</small>
              </li>
            );
          })}
        </ol>
        {(shardsElected > 0 || recurrences !== undefined || cause !== null || meanwhile.length > 0) && (
          <p class="card-foot">
            {recurrences && `It stopped answering ${plural(recurrences.length, 'more time')} before it had caught up. `}
            {shardsElected > 0 && `${plural(shardsElected, 'shard')} elected a new leader. `}{cause && `Cause: ${sentence(cause)}`}
            {meanwhile.length > 0 && ` At the same time: ${sentence(meanwhile.map(one => one.title).join('; '))}`}
          </p>
        )}
      </Card>
    </div>
  );
}
