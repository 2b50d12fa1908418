import { LockOpen, RotateCw } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { DataKeyspace, HeldLock, LockPage } from '../../api/data';
import { duration } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

// Each answer scans all shards of the keyspace.
const mostPolledShards = 64;

const columns: Column<HeldLock>[] = [
  { name: 'Lock', cell: ({ name, place }) => <><span class="mono">{name}</span>{place !== null && <small> place {place}</small>}</> },
  { name: 'Holder', kind: 'wide', cell: ({ holder }) => holder },
  { name: 'Fencing token', width: 22, kind: 'number', cell: ({ token }) => token },
  { name: 'Lease left', width: 14, kind: 'number', cell: ({ ttlMs }) => duration(ttlMs) },
];

export function Locks({ keyspace: { name, shardCount }, prefix, copy }: { keyspace: DataKeyspace; prefix: string; copy: LocalCopy }) {
  const [after, pager] = usePages();
  const [turn, setTurn] = useState(0);
  const everyMs = shardCount > mostPolledShards ? undefined : 3_000;
  const answer = useAnswer<LockPage>('api/data/locks', { body: { keyspace: name, prefix, after, local: copy.local }, everyMs, turn });
  const tools = !everyMs && <button type="button" onClick={() => setTurn(turn + 1)}><RotateCw />Refresh</button>;
  return (
    <Card title="Locks" note="Including elections and semaphores" tools={tools}>
      <Answered answer={answer}>
        {({ locks, next }) => (
          <>
            {locks.length > 0
              ? <Table name="Locks" columns={columns} rows={locks} nameOf={lock => lock.key.text} />
              : <Empty title="No lock is held" Icon={LockOpen}>Take one with <code>multidc lock NAME -- COMMAND</code>.</Empty>}
            {pager(next)}
          </>
        )}
      </Answered>
    </Card>
  );
}
