import { useState } from 'preact/hooks';
import type { Silo, SiloPage } from '../../api/history';
import { age, count, day, none, size } from '../../format';
import { Answered } from '../../parts/Answered';
import { DatacenterName, LiveBadge } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { ConsoleLink } from '../../parts/ConsoleLink';
import { Meter } from '../../parts/Meter';
import { Moves } from '../../parts/Moves';
import { SkipPager } from '../../parts/Pager';
import { SlowBadge } from '../../parts/SlowBadge';
import { type Column, Table } from '../../parts/Table';
import { overview, siloTime } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';
import { Doctor } from './Doctor';
import { RoundTrips } from './RoundTrips';

const soonMs = 30 * 86_400_000;

function State({ silo: { datacenter, name, answers, problem, isLeaving } }: { silo: Silo }) {
  if (!answers) return <><LiveBadge tone="bad">No answer</LiveBadge><small class="line">As last known</small></>;
  if (problem) return <><LiveBadge tone="bad">Problem</LiveBadge><small class="line">{problem}</small></>;
  const slow = overview.value?.datacenters.find(one => one.name === datacenter)?.slowSilos?.find(one => one.silo === name);
  if (slow && !isLeaving) return <><SlowBadge slow={slow} /><small class="line" title={slow.text}>Cause: {slow.cause}</small></>;
  return isLeaving ? <LiveBadge tone="warn">Draining</LiveBadge> : <LiveBadge tone="good">Live</LiveBadge>;
}

function Use({ used, all }: { used: number | null; all: number | null }) {
  if (used === null || !all) return <>{size(used)}</>;
  return <>{size(used)}<small> of {size(all)}</small><Meter part={used / all} isAlarming={used / all > 0.9} /></>;
}

function Certificate({ silo: { certificateEnd, authorityEnd } }: { silo: Silo }) {
  if (certificateEnd === null) return <>{none}</>;
  const end = Math.min(certificateEnd, authorityEnd ?? Infinity);
  const left = end - siloTime.value;
  return (
    <>
      {day(end)}
      {end < certificateEnd && <small class="line">the authority's</small>}
      {left < soonMs && <small class="line bad">{left > 0 ? `in ${age(left)}` : 'has ended'}</small>}
    </>
  );
}

const columns: Column<Silo>[] = [
  {
    name: 'Silo',
    cell: ({ name, address, answers, console }) =>
      <><ConsoleLink url={answers ? console : null}>{name}</ConsoleLink><small class="line">{address}</small></>,
  },
  { name: 'Datacenter', width: 11, cell: ({ datacenter }) => <DatacenterName name={datacenter} /> },
  { name: 'State', width: 12, cell: silo => <State silo={silo} /> },
  {
    name: 'Leaders', width: 11,
    cell: ({ leaders, replicas }) => <>{count(leaders)}<small class="line">of {count(replicas)} replicas</small></>,
  },
  {
    name: 'Uptime', width: 12,
    cell: ({ answers, startedAt, version }) => (
      <>
        {answers && startedAt !== null ? age(siloTime.value - startedAt) : none}
        {version && <small class="line" title={version}>version {version.split('+')[0]}</small>}
      </>
    ),
  },
  {
    name: 'Heap', width: 15,
    cell: ({ memoryBytes, memoryLimitBytes, residentBytes }) => (
      <>
        <Use used={memoryBytes} all={memoryLimitBytes} />
        {residentBytes !== null && <small class="line">process: {size(residentBytes)}</small>}
      </>
    ),
  },
  {
    name: 'Disk', width: 15,
    cell: ({ diskFreeBytes: free, diskTotalBytes: all }) => <Use used={free === null || all === null ? null : all - free} all={all} />,
  },
  { name: 'TLS expires', width: 11, cell: silo => <Certificate silo={silo} /> },
];

export function SilosScreen() {
  const [skip, setSkip] = useState(0);
  const answer = useAnswer<SiloPage>(`api/silos?skip=${skip}`, { everyMs: 2_000 });
  return (
    <>
      <Card title="All silos" note={answer.value?.silos.some(silo => silo.console) && "Each name links to that silo's console"}>
        <Answered answer={answer}>
          {({ silos, total }) => (
            <>
              <Table name="Silos" columns={columns} rows={silos} nameOf={silo => `${silo.datacenter}/${silo.name}`} />
              <SkipPager skip={skip} pageSize={200} total={total} onSkip={setSkip} />
            </>
          )}
        </Answered>
      </Card>
      <div class="columns at-top">
        <Doctor />
        <div class="stack"><RoundTrips /><Moves /></div>
      </div>
    </>
  );
}
