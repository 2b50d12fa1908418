import { useRef } from 'preact/hooks';
import type { Application, GrainIndex, IndexPage } from '../../api/applications';
import { count, plural } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Badge, type Tone } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { type Column, Table } from '../../parts/Table';
import { pollPeriod } from '../../state/applications';
import { isStale } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';

// Another silo takes over an index within about three seconds, so two answers in a row cannot both fall into one handover.
const shortestPollMs = 6_000;

const looks: Record<GrainIndex['state'], [string, Tone]> = {
  ready: ['Ready', 'good'],
  building: ['Building', 'plain'],
  behind: ['Too many marks', 'warn'],
  failing: ['Unreadable state', 'bad'],
  incomplete: ['Incomplete', 'warn'],
  leftover: ['Only keys remain', 'plain'],
};

function State({ index, isOld }: { index: GrainIndex; isOld: boolean }) {
  const { state, shards, completeShards, statesDone, problem } = index;
  const [name, tone] = looks[state];
  const presentTone = problem === null ? tone : 'warn';
  return (
    <>
      <Badge tone={isOld ? 'unknown' : presentTone}>{name}</Badge>
      {(state === 'building' || state === 'incomplete') && (
        <small class="line">
          {count(completeShards)} of {plural(shards, 'shard')} complete, {plural(statesDone, 'state')} done in the others
        </small>
      )}
      {problem !== null && <small class="line"><bdi>{problem}</bdi></small>}
    </>
  );
}

function Silo({ index }: { index: GrainIndex }) {
  const firstWithout = useRef<GrainIndex | undefined>(undefined);
  firstWithout.current = index.silo === null ? firstWithout.current ?? index : undefined;
  if (index.silo !== null) return <bdi>{index.silo}</bdi>;
  return firstWithout.current === index ? <span class="quiet">Looking for a silo</span> : <>No silo declares it</>;
}

function IndexTable({ page: { indexes, countLimit }, isOld }: { page: IndexPage; isOld: boolean }) {
  if (indexes.length === 0) {
    return <Empty title="This application has no indexes">Silos declare them with <code>AddMultiDcGrainIndex()</code>.</Empty>;
  }

  const counted = (keys: number) => (keys < countLimit ? count(keys) : `${count(keys)}+`);
  const columns: Column<GrainIndex>[] = [
    { name: 'Index', cell: ({ id }) => <span class="mono">{id}</span> },
    { name: 'State', width: 34, kind: 'wide', cell: index => <State index={index} isOld={isOld} /> },
    { name: 'Maintained by', width: 22, kind: 'wide', cell: index => <Silo index={index} /> },
    { name: 'Entries', width: 10, kind: 'number', cell: ({ entries }) => counted(entries) },
    { name: 'Marks', width: 10, kind: 'number', cell: ({ marks }) => counted(marks) },
  ];
  return <Table name="Indexes" columns={columns} rows={indexes} nameOf={one => one.id} />;
}

export function Indexes({ application, copy }: { application: Application; copy: LocalCopy }) {
  const body = { keyspace: application.keyspace, application: application.name, local: copy.local };
  const answer = useAnswer<IndexPage>('api/applications/indexes', { body, everyMs: pollPeriod(shortestPollMs, [application]) });
  return (
    <Card id="indexes" title="Indexes" note="A mark is a state that is not indexed yet">
      <Answered answer={answer}>
        {page => <IndexTable page={page} isOld={answer.failure !== undefined || copy.local || isStale.value} />}
      </Answered>
    </Card>
  );
}
