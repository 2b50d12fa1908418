import { useState } from 'preact/hooks';
import type { Arc, Keyspace, Ring } from '../../api/history';
import { count, plural, rate, size } from '../../format';
import { DatacenterName } from '../../parts/Badge';
import { hueOf, overview } from '../../state/live';

const [outer, inner, laneWidth] = [150, 120, 7];
const mostNumberedArcs = 32;

/** `turn` runs from 0 to 1, clockwise from the top. */
const pointAt = (turn: number, radius: number) =>
  [radius * Math.sin(2 * Math.PI * turn), -radius * Math.cos(2 * Math.PI * turn)] as const;

// Two halves, because one arc of SVG cannot close a circle.
function curve(from: number, to: number, radius: number) {
  const [start, middle, end] = [from, (from + to) / 2, to].map(turn => pointAt(turn, radius).map(value => value.toFixed(2)).join(' '));
  return `M${start ?? ''}${[middle, end].map(point => `A${radius} ${radius} 0 0 1 ${point ?? ''}`).join('')}`;
}

function Centre({ ring, arc }: { ring: Ring; arc: Arc | undefined }) {
  if (!arc) return <><text class="big" y="4">{count(ring.shards)}</text><text y="24">{ring.shards === 1 ? 'shard' : 'shards'}</text></>;
  return (
    <>
      <text class="name" y="-18">{arc.count === 1 ? `Shard ${arc.first}` : `${arc.first} to ${arc.first + arc.count - 1}`}</text>
      <text y="2">{arc.leader ? `${arc.count > 1 ? 'mostly' : 'led by'} ${arc.leader}` : 'no leader'}</text>
      <text y="18">{arc.bytes !== null && `${size(arc.bytes)}, `}lag {count(arc.behind)}</text>
      <text y="34">{rate(arc.writesPerSecond)} commits/s</text>
    </>
  );
}

interface Props { ring: Ring; keyspace: Keyspace | undefined; marked: number | undefined }

/** The band shows each shard's leader by colour. Inside it each datacenter has a lane, which shows the same by position. */
export function RingPicture({ ring, keyspace, marked }: Props) {
  const [pointed, setPointed] = useState<number | undefined>(undefined);
  const lanes = keyspace?.places.map(place => place.datacenter) ?? [];
  const isLost = (name: string) => overview.value?.datacenters.some(one => one.name === name && !one.answers);
  const laneRadius = (lane: number) => inner - 9 - lane * Math.min(laneWidth + 2, 44 / lanes.length);
  const gap = ring.arcs.length === 1 ? 0 : Math.min(0.0016, 0.1 / ring.arcs.length);
  const shown = pointed ?? marked ?? -1;
  const leaderless = ring.shards - Object.values(keyspace?.leaders ?? {}).reduce((sum, led) => sum + led, 0);
  return (
    <div id="ring">
      <svg viewBox="-166 -166 332 332" role="img" aria-label={`The ring of ${plural(ring.shards, 'shard')}. The table lists them.`}>
        {lanes.map((name, lane) => (
          <circle key={name} class={isLost(name) ? 'lane lost' : 'lane'} data-hue={hueOf(name)} r={laneRadius(lane)} />
        ))}
        {ring.arcs.map(({ first, count, leader }) => {
          const [from, to] = [first / ring.shards + gap, (first + count) / ring.shards - gap];
          const [x, y] = pointAt((from + to) / 2, (outer + inner) / 2);
          const lane = lanes.indexOf(leader ?? '');
          return (
            <g
              key={first} class="arc" data-leader={leader ?? ''} data-hue={leader ? hueOf(leader) : undefined}
              onPointerEnter={() => setPointed(first)} onPointerLeave={() => setPointed(undefined)}
            >
              <path class="band" d={curve(from, to, (outer + inner) / 2)} stroke-width={outer - inner} />
              {lane >= 0 && <path class="lead" d={curve(from, to, laneRadius(lane))} />}
              {ring.arcs.length <= mostNumberedArcs && <text x={x} y={y + 4}>{first}</text>}
            </g>
          );
        })}
        {marked !== undefined && <path class="pin" d="M0-152l-7-12h14Z" transform={`rotate(${(360 * (marked + 0.5)) / ring.shards})`} />}
        <Centre ring={ring} arc={ring.arcs.find(arc => shown >= arc.first && shown < arc.first + arc.count)} />
      </svg>
      {keyspace && (
        <div>
          <ul class="ring-legend">
            {lanes.map(name => (
              <li key={name} class="spread">
                <DatacenterName name={name} />
                {isLost(name) ? <span class="bad">no answer</span> : <span>{plural(keyspace.leaders[name] ?? 0, 'leader')}</span>}
              </li>
            ))}
            {leaderless > 0 && <li class="spread bad"><span>No leader</span><span>{plural(leaderless, 'shard')}</span></li>}
          </ul>
          <small>The thin lanes are these datacenters, from the outside in. A lane is solid where its datacenter leads.</small>
        </div>
      )}
    </div>
  );
}
