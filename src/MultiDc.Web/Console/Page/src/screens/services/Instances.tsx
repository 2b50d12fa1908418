import { useEffect, useRef } from 'preact/hooks';
import type { InstancePage, ServiceInstance } from '../../api/data';
import { Answered, Empty } from '../../parts/Answered';
import { DatacenterName } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';
import { HealthBadge, Tags } from './Health';

const columns: Column<ServiceInstance>[] = [
  { name: 'Instance', width: 24, cell: ({ id, tags }) => <>{id}<Tags tags={tags} /></> },
  { name: 'Health', width: 12, cell: ({ status }) => <HealthBadge health={status} /> },
  {
    name: 'Datacenter', width: 16,
    cell: ({ datacenter, node }) =>
      <><DatacenterName name={datacenter} />{node !== datacenter && <small class="line">{node}</small>}</>,
  },
  { name: 'Address', width: 18, kind: 'wide', cell: ({ address, port }) => <span class="mono">{address}:{port}</span> },
  {
    name: 'Checks', kind: 'wide',
    cell: ({ checks }) => (checks.length
      ? checks.map(({ name, status, output }, i) => <p key={i}>{name}: {status}<small class="line">{output}</small></p>)
      : <span class="quiet">none</span>),
  },
];

export function Instances({ service, copy }: { service: string; copy: LocalCopy }) {
  const [after, pager] = usePages();
  const answer = useAnswer<InstancePage>('api/services/instances', { body: { service, after, local: copy.local }, everyMs: 3_000 });
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => { top.current?.scrollIntoView({ block: 'nearest' }); }, []);
  return (
    <div ref={top}>
      <Card title={`Instances of ${service}`}>
        <Answered answer={answer}>
          {({ instances, next }) => (
            <>
              {instances.length > 0
                ? <Table name="Instances" columns={columns} rows={instances} nameOf={one => `${one.datacenter}/${one.node}/${one.id}`} />
                : <Empty title="No instance is registered" />}
              {pager(next)}
            </>
          )}
        </Answered>
      </Card>
    </div>
  );
}
