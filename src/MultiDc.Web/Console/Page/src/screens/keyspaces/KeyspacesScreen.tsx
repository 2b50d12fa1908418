import { useState } from 'preact/hooks';
import type { Keyspace, KeyspacePage } from '../../api/history';
import { count, rate, size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { LiveBadge, StateBadge } from '../../parts/Badge';
import { Card, Scrolls } from '../../parts/Card';
import { SkipPager } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { hueOf, overview } from '../../state/live';
import { addressOf, route } from '../../state/route';
import { useAnswer } from '../../state/useAnswer';
import { KeyspaceDetail } from './KeyspaceDetail';

const pageSize = 50;

function Leaders({ keyspace: { leaders, kind } }: { keyspace: Keyspace }) {
  const all = Object.entries(leaders).filter(([, led]) => led > 0).sort(([a], [b]) => (a < b ? -1 : 1));
  return (
    <>
      <span class="shares" aria-hidden="true">
        {all.map(([name, led]) => <i key={name} data-hue={hueOf(name)} style={{ flexGrow: led }} />)}
      </span>
      <small>{all.map(([name, led]) => `${name}:\u00a0${count(led)}`).join(', ') || (kind === 'registers' ? 'needs none' : 'none')}</small>
    </>
  );
}

function KeyspaceState({ keyspace: { state, isRestoring } }: { keyspace: Keyspace }) {
  if (isRestoring && state !== 'down') return <LiveBadge tone="warn">Being restored</LiveBadge>;
  return <StateBadge state={state} isCalm={overview.value?.isAsBuilt} />;
}

const columns: Column<Keyspace>[] = [
  { name: 'Keyspace', cell: ({ name }) => <a href={addressOf('keyspaces', name)}>{name}</a> },
  { name: 'State', width: 15, cell: keyspace => <KeyspaceState keyspace={keyspace} /> },
  { name: 'Leaders', width: 26, kind: 'wide', cell: keyspace => <Leaders keyspace={keyspace} /> },
  { name: 'Shards', width: 10, kind: 'number', cell: ({ shards }) => count(shards) },
  { name: 'Size', width: 11, kind: 'number', cell: ({ bytes }) => size(bytes) },
  { name: 'Commits/s', width: 11, kind: 'number', cell: ({ writesPerSecond }) => rate(writesPerSecond) },
  { name: 'Lag', width: 9, kind: 'number', cell: ({ behind }) => count(behind) },
];

export function KeyspacesScreen() {
  // An address may name a keyspace of a later page.
  const named = route.value[1];
  const [chosenSkip, setSkip] = useState<number | undefined>(undefined);
  const position = overview.value?.keyspaces.map(one => one.name).sort().indexOf(named ?? '') ?? 0;
  const skip = chosenSkip ?? Math.floor(Math.max(0, position) / pageSize) * pageSize;
  const answer = useAnswer<KeyspacePage>(`api/keyspaces?skip=${skip}`, { everyMs: 1_000 });
  const name = named ?? (answer.value?.keyspaces.find(one => one.name === 'default') ?? answer.value?.keyspaces[0])?.name;
  return (
    <>
      <Card title="All keyspaces">
        <Answered answer={answer}>
          {({ keyspaces, total }) => (total === 0
            ? <Empty title="No keyspace yet">Create one with <code>multidc keyspace create NAME</code>.</Empty>
            : (
              <>
                <Scrolls name="All keyspaces">
                  <Table name="Keyspaces" columns={columns} rows={keyspaces} nameOf={one => one.name} isChosen={one => one.name === name} />
                </Scrolls>
                <SkipPager skip={skip} pageSize={pageSize} total={total} onSkip={setSkip} />
              </>
            ))}
        </Answered>
      </Card>
      {name !== undefined && <KeyspaceDetail key={name} name={name} keyspace={answer.value?.keyspaces.find(one => one.name === name)} />}
    </>
  );
}
