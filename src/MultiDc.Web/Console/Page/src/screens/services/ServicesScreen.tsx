import { HeartPulse } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { Service, ServicePage } from '../../api/data';
import { capital, count, sentence } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { DatacenterName } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { useLocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { Prose } from '../../parts/Prose';
import { type Column, Table } from '../../parts/Table';
import { playground } from '../../state/playground';
import { useAnswer } from '../../state/useAnswer';
import { HealthBadge, healths, Tags } from './Health';
import { Instances } from './Instances';

function ByDatacenter({ service }: { service: Service }) {
  return (
    <ul class="by-datacenter">
      {service.datacenters.map(one => (
        <li key={one.name}>
          <DatacenterName name={one.name} />
          <span class="chips">
            {healths.filter(health => one[health] > 0).map(health => <HealthBadge key={health} health={health} instances={one[health]} />)}
          </span>
        </li>
      ))}
    </ul>
  );
}

function NoServices({ page: { absence, command } }: { page: ServicePage }) {
  const consul = playground.value?.consulAddress;
  const example = command ?? (consul && `curl -X PUT -d '{"Name":"web","Port":80}' ${consul}/v1/agent/service/register`);
  return (
    <Empty title="No services" Icon={HeartPulse}>
      <p><Prose text={sentence(capital(absence ?? "Services that register through Consul's API appear here"))} /></p>
      {example && <code>{example}</code>}
    </Empty>
  );
}

export function ServicesScreen() {
  const copy = useLocalCopy();
  const [after, pager] = usePages();
  const [chosen, setChosen] = useState<string | undefined>(undefined);
  const answer = useAnswer<ServicePage>('api/services', { body: { after, local: copy.local }, everyMs: 3_000 });
  const isChosen = (service: Service) => service.name === chosen;
  const columns: Column<Service>[] = [
    {
      name: 'Service', width: 24,
      cell: ({ name, tags }) => <><button type="button" class="link" onClick={() => setChosen(name)}>{name}</button><Tags tags={tags} /></>,
    },
    { name: 'Health by datacenter', kind: 'wide', cell: service => <ByDatacenter service={service} /> },
    {
      name: 'Instances', width: 11, kind: 'number',
      cell: ({ datacenters }) => count(datacenters.reduce((sum, one) => sum + one.passing + one.warning + one.critical, 0)),
    },
  ];
  return (
    <>
      {copy.note}
      <Card title="Registered services">
        <Answered answer={answer}>
          {page => (
            <>
              {page.services.length > 0
                ? <Table name="Services" columns={columns} rows={page.services} nameOf={one => one.name} isChosen={isChosen} />
                : <NoServices page={page} />}
              {pager(page.next)}
            </>
          )}
        </Answered>
      </Card>
      {chosen !== undefined && <Instances key={chosen} service={chosen} copy={copy} />}
    </>
  );
}
