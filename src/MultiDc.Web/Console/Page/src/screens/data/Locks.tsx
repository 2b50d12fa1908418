import { LockOpen } from 'lucide-preact';
import type { HeldLock, LockPage } from '../../api/data';
import { duration } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

const columns: Column<HeldLock>[] = [
  { name: 'Lock', cell: ({ name, place }) => <><span class="mono">{name}</span>{place !== null && <small> place {place}</small>}</> },
  { name: 'Holder', kind: 'wide', cell: ({ holder }) => holder },
  { name: 'Fencing token', width: 22, kind: 'number', cell: ({ token }) => token },
  { name: 'Lease left', width: 14, kind: 'number', cell: ({ ttlMs }) => duration(ttlMs) },
];

export function Locks({ keyspace, prefix, copy }: { keyspace: string; prefix: string; copy: LocalCopy }) {
  const [after, pager] = usePages();
  const answer = useAnswer<LockPage>('api/data/locks', { body: { keyspace, prefix, after, local: copy.local }, everyMs: 3_000 });
  return (
    <Card title="Locks" note="With elections and semaphores">
      <Answered answer={answer} onLocal={copy.choose}>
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
