import type { Datacenter } from '../../api/history';
import { duration, none } from '../../format';
import { DatacenterName } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { type Column, Table } from '../../parts/Table';
import { overview } from '../../state/live';

function trip(from: Datacenter, to: string) {
  const link = from.links.find(one => one.to === to);
  if (!link) return <span class="quiet">{from.name === to ? none : 'not known'}</span>;
  return link.isUp ? duration(link.roundTrip) : <strong class="bad">lost</strong>;
}

export function RoundTrips() {
  const all = overview.value?.datacenters ?? [];
  if (all.length < 2) return null;
  const columns: Column<Datacenter>[] = [
    { name: 'From', cell: ({ name }) => <DatacenterName name={name} /> },
    ...all.map(({ name }): Column<Datacenter> => ({ name: `to ${name}`, kind: 'number', cell: from => trip(from, name) })),
  ];
  const errors = all.flatMap(from =>
    from.links.flatMap(({ to, isUp, trouble }) => (!isUp && trouble ? `${from.name} to ${to}: ${trouble}` : [])));
  return (
    <Card title="Round trips">
      <Table name="Round trips" isNarrow={all.length <= 3} columns={columns} rows={all} nameOf={one => one.name} />
      {errors.length > 0 && <ul class="list">{errors.map(error => <li key={error}><small>{error}</small></li>)}</ul>}
    </Card>
  );
}
