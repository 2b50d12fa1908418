import { useState } from 'preact/hooks';
import type { KeyPlace, Keyspace, Ring } from '../../api/history';
import { count, size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card, Facts } from '../../parts/Card';
import { useAnswer } from '../../state/useAnswer';
import { Place } from './Place';
import { RingPicture } from './RingPicture';
import { Shards } from './Shards';

const kinds = { hash: 'Shards by hash', range: 'Shards by range', registers: 'Registers' };

function Settings({ keyspace: { kind, shards, bytes, places, settings, isChanging } }: { keyspace: Keyspace }) {
  const replicas = places.map(({ datacenter, replicas, isWitness }) =>
    `${datacenter}${isWitness ? ' (witness)' : replicas > 1 ? ` × ${replicas}` : ''}`).join(', ');
  return (
    <Facts class="settings" of={[
      ['Kind', kinds[kind]],
      ['Shards', count(shards)],
      ['Size', size(bytes)],
      ['Replicas', isChanging ? `changing to ${replicas}` : replicas],
      ...settings.map(({ name, value }): [string, string] => [name, value]),
    ]} />
  );
}

export function KeyspaceDetail({ name, keyspace }: { name: string; keyspace: Keyspace | undefined }) {
  const ring = useAnswer<Ring>(`api/ring?keyspace=${encodeURIComponent(name)}`, { everyMs: 1_000 });
  const [key, setKey] = useState('');
  const place = useAnswer<KeyPlace>(key ? 'place' : null, { body: { keyspace: name, key }, everyMs: 1_000 });
  const found = place.value?.shard?.name;
  return (
    <>
      <div class="columns wide-first">
        <Card title={`The ring of ${name}`} note={keyspace?.kind !== 'registers' && "Coloured by the leader's datacenter"}>
          {keyspace?.kind === 'registers'
            ? <Empty title="Registers have no ring">Each key is replicated independently, without a leader.</Empty>
            : (
              <Answered answer={ring}>
                {value => <RingPicture ring={value} keyspace={keyspace} marked={found ? Number(found.split('/').at(-1)) : undefined} />}
              </Answered>
            )}
        </Card>
        <div class="stack">
          <Place asked={key} answer={place} onAsk={setKey} />
          {keyspace && <Card title="Settings"><Settings keyspace={keyspace} /></Card>}
        </div>
      </div>
      <Shards keyspace={name} marked={found} />
    </>
  );
}
