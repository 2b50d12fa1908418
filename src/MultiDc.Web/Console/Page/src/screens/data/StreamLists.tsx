import type {
  ParkedEvent, ParkedPage, Progress, Stream, StreamPage, StreamsRequest, Subscription, SubscriptionPage,
} from '../../api/streams';
import { age, count, day, none, size, time } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

/** The lists are read again only when `turn` changes, because each answer can scan many keys in all shards. */
export interface ListProps { request: StreamsRequest; turn: number }

const progress: Column<Progress>[] = [
  { name: 'Backlog', width: 10, kind: 'number', cell: ({ backlog }) => count(backlog) },
  { name: 'Lag', width: 12, kind: 'number', cell: ({ backlog, lagSeconds }) => (backlog > 0 ? age(lagSeconds * 1000) : none) },
  { name: 'Parked', width: 9, kind: 'number', cell: ({ parked }) => count(parked) },
];

const subscriptionColumns: Column<Subscription>[] = [
  { name: 'Consumer', cell: one => <><bdi class="mono">{one.consumer}</bdi><br /><small>{one.subscription}</small></> },
  { name: 'Kind', width: 10, cell: ({ kind }) => kind },
  { name: 'Cluster', width: 14, cell: ({ cluster }) => cluster ?? none },
  { name: 'Absent', width: 9, cell: ({ isAbsent }) => (isAbsent ? 'yes' : 'no') },
  ...progress,
];

const parkedColumns: Column<ParkedEvent>[] = [
  { name: 'Event', width: 20, cell: one => <><bdi class="mono">{one.stream}</bdi><br /><small>token {one.token}</small></> },
  { name: 'Consumer', width: 20, kind: 'wide', cell: ({ consumer }) => <bdi class="mono">{consumer}</bdi> },
  { name: 'Parked', width: 14, cell: ({ parkedAt }) => `${day(Date.parse(parkedAt))} ${time(Date.parse(parkedAt))}` },
  {
    name: 'Exception',
    kind: 'wide',
    cell: ({ error }) => <details><summary>{error.split('\n')[0]?.slice(0, 200)}</summary><pre tabIndex={0}>{error}</pre></details>,
  },
];

const nameOfParked = ({ stream, subscription, token }: ParkedEvent) => `${stream} ${subscription} ${token}`;

export function StreamList({ request, turn, onChoose }: ListProps & { onChoose: (stream: string) => void }) {
  const [after, pager] = usePages();
  const answer = useAnswer<StreamPage>('api/data/streams', { body: { ...request, after }, turn });
  const columns: Column<Stream>[] = [
    { name: 'Stream', cell: ({ stream }) => <button type="button" class="link" onClick={() => onChoose(stream)}>{stream}</button> },
    { name: 'Events', width: 10, kind: 'number', cell: ({ events }) => count(events) },
    { name: 'Size', width: 10, kind: 'number', cell: ({ bytes }) => size(bytes) },
    { name: 'Subscriptions', width: 13, kind: 'number', cell: ({ subscriptions }) => count(subscriptions) },
    { name: 'Absent', width: 9, kind: 'number', cell: ({ absent }) => count(absent) },
    ...progress,
  ];
  return (
    <Card title="Streams" note="Backlog and lag are those of the slowest subscriber">
      <Answered answer={answer}>
        {({ streams, next }) => (
          <>
            {streams.length > 0
              ? <Table name="Streams" columns={columns} rows={streams} nameOf={one => one.stream} />
              : <Empty title="No streams found">{next !== null && 'The search continues on the next page.'}</Empty>}
            {pager(next)}
          </>
        )}
      </Answered>
    </Card>
  );
}

export function SubscriptionList({ request, turn, onClose }: ListProps & { onClose: () => void }) {
  const [after, pager] = usePages();
  const answer = useAnswer<SubscriptionPage>('api/data/subscriptions', { body: { ...request, after }, turn });
  return (
    <Card title="Subscriptions" note={request.stream} tools={<button type="button" onClick={onClose}>Back to streams</button>}>
      <Answered answer={answer}>
        {({ subscriptions, next }) => (
          <>
            {subscriptions.length > 0
              ? <Table name="Subscriptions" columns={subscriptionColumns} rows={subscriptions} nameOf={one => one.subscription} />
              : <Empty title="No subscriptions found" />}
            {pager(next)}
          </>
        )}
      </Answered>
    </Card>
  );
}

export function ParkedList({ request, turn }: ListProps) {
  const [after, pager] = usePages();
  const answer = useAnswer<ParkedPage>('api/data/parked', { body: { ...request, after }, turn });
  return (
    <Card title="Parked events" note={<>Retry or discard them with <code>multidc streams</code></>}>
      <Answered answer={answer}>
        {({ events, next }) => (
          <>
            {events.length > 0
              ? <Table name="Parked events" columns={parkedColumns} rows={events} nameOf={nameOfParked} />
              : <Empty title="No events are parked" />}
            {pager(next)}
          </>
        )}
      </Answered>
    </Card>
  );
}
