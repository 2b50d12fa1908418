import { Search } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { KeyPlace } from '../../api/history';
import { capital, sentence } from '../../format';
import { Answered } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { Answer } from '../../state/useAnswer';
import { Replicas } from './Replicas';

function Found({ asked, place: { shard, problem } }: { asked: string; place: KeyPlace }) {
  if (!shard) return <p class="bad">{sentence(capital(problem ?? 'it has no shard'))}</p>;
  return (
    <>
      <p>
        <code>{asked}</code>
        {shard.hasRegisters ? ' is a register.' : <> is in shard <strong>{shard.name}</strong>, led by {shard.leader ?? 'nobody'}.</>}
      </p>
      <Replicas shard={shard} />
    </>
  );
}

export function Place({ asked, answer, onAsk }: { asked: string; answer: Answer<KeyPlace>; onAsk: (key: string) => void }) {
  const [typed, setTyped] = useState('');
  return (
    <Card title="Where does a key live?">
      <div class="card-body">
        <form class="row" onSubmit={event => { event.preventDefault(); onAsk(typed); }}>
          <input
            class="grows" aria-label="Key" placeholder="order/42" autocomplete="off" autocapitalize="none" spellcheck={false}
            value={typed} onInput={event => setTyped(event.currentTarget.value)}
          />
          <button class="primary"><Search />Find</button>
        </form>
        <div id="place" role="status">
          {asked
            ? <Answered answer={{ ...answer, earlier: undefined }}>{place => <Found asked={asked} place={place} />}</Answered>
            : <p class="quiet">The key need not exist.</p>}
        </div>
      </div>
    </Card>
  );
}
