import type { Downtime, Incident, Incidents } from '../../api/history';

// Another silo may know the same by a slightly different time.
const sameMs = 5_000;
const recentMs = 3_600_000;

export const overlaps = ({ from, to }: Downtime, { lastHeard, back }: Incident) =>
  lastHeard < (to ?? Infinity) && from < (back ?? Infinity);

const startsOf = ({ lastHeard, recurrences = [] }: Incident) => [lastHeard, ...recurrences];

function nearest<T>(all: T[], timesOf: (one: T) => number[], at: string | undefined) {
  const distance = (one: T) => Math.min(...timesOf(one).map(start => Math.abs(start - Number(at))));
  return all.filter(one => distance(one) < sameMs).sort((a, b) => distance(a) - distance(b))[0];
}

/** What lasts comes first. Then the longest recent downtime, so that no hiccup of the recovery hides it. */
function worst({ incidents, downtimes = [] }: Incidents) {
  const latest = Math.max(incidents[0]?.lastHeard ?? 0, downtimes[0]?.from ?? 0);
  const length = ({ from, to }: Downtime) => (to ?? Infinity) - from;
  const [longest] = downtimes.filter(one => (one.to ?? Infinity) > latest - recentMs).sort((a, b) => length(b) - length(a));
  const end = longest ? longest.to ?? Infinity : 0;
  return incidents.find(one => one.back === null && startsOf(one).some(start => start > end)) ?? longest ?? incidents[0];
}

/** What the address names, as `incident/TIME/DATACENTER` or `incident/down/TIME`, or else the worst. */
export function choose(all: Incidents, [, first, second]: string[]): Downtime | Incident | undefined {
  const named = first === 'down'
    ? nearest(all.downtimes ?? [], one => [one.from], second)
    : nearest(all.incidents.filter(one => one.datacenter === (second ?? one.datacenter)), startsOf, first);
  return named ?? worst(all);
}
