import type { DataKeyspace, DataKeyspaces } from '../../api/data';
import { Answered, Empty } from '../../parts/Answered';
import { Choice } from '../../parts/Choice';
import { useLocalCopy } from '../../parts/LocalCopy';
import { addressOf, route } from '../../state/route';
import { useAnswer } from '../../state/useAnswer';
import { Browser } from './Browser';
import { Grains } from './Grains';
import { Locks } from './Locks';
import { currentPrefix, goTo } from './place';
import { Streams } from './Streams';

const views = [['keys', 'Keys'], ['locks', 'Locks'], ['grains', 'Grains'], ['streams', 'Streams']] as const;

function Keyspace({ keyspace, all }: { keyspace: DataKeyspace; all: DataKeyspace[] }) {
  const { name, prefixes } = keyspace;
  const view = views.find(([id]) => id === route.value[2])?.[0] ?? 'keys';
  const prefix = currentPrefix();
  const root = prefixes.find(one => prefix?.text.startsWith(one)) ?? prefixes[0] ?? '';
  const copy = useLocalCopy();
  const place = JSON.stringify([name, root]);
  return (
    <>
      <div class="row toolbar">
        <label for="keyspace">Keyspace</label>
        <select id="keyspace" value={name} onChange={event => goTo(event.currentTarget.value, view)}>
          {all.map(one => <option key={one.name} value={one.name}>{one.name}</option>)}
        </select>
        {root !== '' && (
          <>
            <label for="root">You may read</label>
            <select id="root" value={root} onChange={event => goTo(name, view, { text: event.currentTarget.value })}>
              {prefixes.map(one => <option key={one} value={one}>{one}</option>)}
            </select>
          </>
        )}
        <Choice name="Show" options={views} value={view} onChange={next => goTo(name, next, { text: root })} />
        <span class="quiet end">This screen is read-only.</span>
      </div>
      {copy.note}
      {view === 'locks' && <Locks key={place} keyspace={keyspace} prefix={root} copy={copy} />}
      {view === 'grains' && <Grains key={place} keyspace={keyspace} prefix={root} copy={copy} />}
      {view === 'streams' && <Streams key={place} keyspace={keyspace} prefix={root} copy={copy} />}
      {view === 'keys' && <Browser key={name} keyspace={keyspace} root={root} prefix={prefix ?? { text: root }} copy={copy} />}
    </>
  );
}

export function DataScreen() {
  const answer = useAnswer<DataKeyspaces>('api/data/keyspaces', { everyMs: 10_000 });
  return (
    <Answered answer={answer}>
      {({ keyspaces }) => {
        const named = route.value[1];
        const keyspace = keyspaces.find(one => one.name === (named ?? 'default')) ?? (named === undefined ? keyspaces[0] : undefined);
        if (keyspace) return <Keyspace keyspace={keyspace} all={keyspaces} />;
        return (
          <div class="card">
            <Empty title="Nothing to read">
              {named === undefined
                ? 'You do not have read permission for any keyspace.'
                : <>There is no such keyspace, or you may not read it. <a href={addressOf('data')}>Show the others</a></>}
            </Empty>
          </div>
        );
      }}
    </Answered>
  );
}
