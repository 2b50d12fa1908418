import { History } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { Shard, ShardPage } from '../../api/history';
import { count, none, rate, size } from '../../format';
import { Answered } from '../../parts/Answered';
import { StateBadge } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { Choice } from '../../parts/Choice';
import { SkipPager } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { overview } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';
import { Replicas } from './Replicas';

/** Without a leader, a shard's numbers are the last known ones. A zero would look like lost data. */
function logFigure({ hasRegisters, isOld, term }: Shard, text: string) {
  if (hasRegisters || term === 0) return none;
  return isOld ? <span class="old" title="As last known"><History />{text}<span class="unseen"> as last known</span></span> : text;
}

const lagOf = ({ leader, replicas }: Shard) => (leader ? count(Math.max(0, ...replicas.map(one => one.behind))) : none);

const columns: Column<Shard>[] = [
  { name: 'Shard', width: 13, cell: ({ name }) => name },
  { name: 'State', width: 12, cell: ({ state }) => <StateBadge state={state} isCalm={overview.value?.isAsBuilt} /> },
  { name: 'Replicas', kind: 'wide', cell: shard => <Replicas shard={shard} /> },
  { name: 'Size', width: 9, kind: 'number', cell: ({ bytes }) => size(bytes) },
  { name: 'Commits/s', width: 9, kind: 'number', cell: ({ writesPerSecond }) => rate(writesPerSecond) },
  { name: 'Lag', width: 6, kind: 'number', cell: lagOf },
  { name: 'Term', width: 7, kind: 'number', cell: shard => logFigure(shard, count(shard.term)) },
  { name: 'Commit index', width: 17, kind: 'number', cell: shard => logFigure(shard, shard.commitText) },
];

function Page({ keyspace, marked }: { keyspace: string; marked: string | undefined }) {
  const [skip, setSkip] = useState(0);
  const answer = useAnswer<ShardPage>(`shards?keyspace=${encodeURIComponent(keyspace)}&skip=${skip}`, { everyMs: 1_000 });
  return (
    <Answered answer={answer}>
      {({ shards, total }) => (
        <>
          <Table name="Shards" columns={columns} rows={shards} nameOf={one => one.name} isChosen={one => one.name === marked} />
          {shards.some(one => one.isOld) && <p class="key"><span><History />As last known: the shard has no leader now</span></p>}
          <SkipPager skip={skip} pageSize={50} total={total} onSkip={setSkip} />
        </>
      )}
    </Answered>
  );
}

export function Shards({ keyspace, marked }: { keyspace: string; marked: string | undefined }) {
  const [scope, setScope] = useState(keyspace);
  const tools = <Choice name="Shards of" options={[[keyspace, 'This keyspace'], ['', 'All']]} value={scope} onChange={setScope} />;
  return <Card title="Shards" note="Least healthy first" tools={tools}><Page key={scope} keyspace={scope} marked={marked} /></Card>;
}
