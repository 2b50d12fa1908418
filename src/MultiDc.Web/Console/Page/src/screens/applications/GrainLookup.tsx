import { MoveRight, Search } from 'lucide-preact';
import { useEffect, useState } from 'preact/hooks';
import type { Application, Grain, GrainPage } from '../../api/applications';
import { count, none, time } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Badge, DatacenterName } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { type Column, Table } from '../../parts/Table';
import { pollPeriod } from '../../state/applications';
import { useAnswer } from '../../state/useAnswer';
import { GrainName } from './GrainName';
import { follow, type Trail, type Trails } from './moves';
import type { OpenedGrain } from './StateDialog';

function Owner({ owner }: Pick<Grain, 'owner'>) {
  if (!owner) return <Badge tone="unknown">Not active</Badge>;
  return <span data-owner={owner.cluster}><strong><bdi>{owner.cluster}</bdi></strong><small class="line">{owner.silo}</small></span>;
}

function LastMove({ trail }: { trail: Trail | undefined }) {
  if (!trail?.move) return <>{none}</>;
  return (
    <span class="move" data-moved-from={trail.move.from}>
      <bdi>{trail.move.from}</bdi> <MoveRight aria-hidden="true" /><span class="unseen">to</span> <bdi>{trail.cluster}</bdi>
      <small class="line">seen at {time(trail.move.at)}</small>
    </span>
  );
}

function NoGrains({ sought, keyspace }: { sought: string | undefined; keyspace: string }) {
  if (sought === undefined) return <Empty title="No active grains">A grain is activated by its next call.</Empty>;
  return (
    <Empty title="Nothing is stored for this grain">
      <bdi class="mono grain-id">{sought}</bdi> is not active, and has no state in keyspace {keyspace}. Check its type and its key.
    </Empty>
  );
}

interface Props { application: Application; copy: LocalCopy; onOpen: (grain: OpenedGrain) => void }

function Grains({ page: { grains, hasMore }, trails, onOpen }: { page: GrainPage; trails: Trails } & Pick<Props, 'onOpen'>) {
  const columns: Column<Grain>[] = [
    {
      name: 'Grain',
      cell: ({ id, tag, idIfInteger, writes }) =>
        <GrainName id={id} idIfInteger={idIfInteger} onOpen={writes > 0 ? () => onOpen({ id, tag }) : undefined} />,
    },
    { name: 'Cluster and silo', width: 24, kind: 'wide', cell: ({ owner }) => <Owner owner={owner} /> },
    { name: 'Datacenter', width: 13, cell: ({ owner }) => (owner?.datacenter ? <DatacenterName name={owner.datacenter} /> : none) },
    { name: 'Last move', width: 26, kind: 'wide', cell: ({ id }) => <LastMove trail={trails.get(id)} /> },
    { name: 'State writes', width: 12, kind: 'number', cell: ({ writes }) => count(writes) },
  ];
  return (
    <>
      <Table name="Global grains" columns={columns} rows={grains} nameOf={one => one.id} />
      {hasMore && <p class="card-foot">Enter an ID to find any other grain.</p>}
    </>
  );
}

export function GrainLookup({ application, copy, onOpen }: Props) {
  const { name, keyspace } = application;
  const [typed, setTyped] = useState('');
  const [grain, setGrain] = useState<string>();
  const [trails, setTrails] = useState<Trails>(new Map());
  const body = { keyspace, application: name, grain, local: copy.local };
  const answer = useAnswer<GrainPage>('api/applications/grains', { body, everyMs: pollPeriod(1_000, [application]) });
  useEffect(() => setTrails(before => follow(before, answer.value?.grains ?? [], Date.now())), [answer.value]);
  const submit = (event: Event) => {
    event.preventDefault();
    setGrain(typed.trim() || undefined);
  };
  const tools = (
    <form class="row" onSubmit={submit}>
      <input
        class="grows" aria-label="Grain ID" placeholder="cart/ann" autocomplete="off" autocapitalize="none" spellcheck={false}
        value={typed} onInput={event => setTyped(event.currentTarget.value)}
      />
      <button><Search />Find</button>
    </form>
  );
  return (
    <Card id="grains" title="Global grains" note="Where they run now" tools={tools}>
      <Answered answer={answer}>
        {page => (page.grains.length > 0
          ? <Grains page={page} trails={trails} onOpen={onOpen} />
          : <NoGrains sought={grain} keyspace={keyspace} />)}
      </Answered>
    </Card>
  );
}
