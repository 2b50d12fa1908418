import { Search } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { Application, StatePage, StoredGrain } from '../../api/applications';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';
import { GrainName } from './GrainName';
import type { OpenedGrain } from './StateDialog';

interface Props { application: Application; copy: LocalCopy; turn: number; onOpen: (grain: OpenedGrain) => void }

function Grains({ grains, onOpen }: { grains: StoredGrain[] } & Pick<Props, 'onOpen'>) {
  const columns: Column<StoredGrain>[] = [
    {
      name: 'Grain',
      cell: ({ id: { text: id }, tag, idIfInteger, isShortened }) => (
        <>
          <GrainName id={id} idIfInteger={idIfInteger} onOpen={() => onOpen({ id, tag })} />
          {isShortened && <small class="line">Its ID is too long, and is stored as a hash</small>}
        </>
      ),
    },
    {
      name: 'States', width: 40,
      cell: ({ id: { text: id }, tag, states }) => states.map(state => (
        <div key={state.base64}>
          <button type="button" class="link" aria-haspopup="dialog" onClick={() => onOpen({ id, tag, state })}>
            <bdi>{state.text}</bdi>
          </button>
        </div>
      )),
    },
  ];
  return <Table name="Stored grains" isNarrow columns={columns} rows={grains} nameOf={one => one.tag} />;
}

function NoGrains({ filter }: { filter: string | undefined }) {
  if (filter === undefined) return <Empty title="No stored grains" />;
  return <Empty title={filter.includes('/') ? 'Nothing is stored for this grain' : 'No grain of this type has stored state'} />;
}

export function StoredGrains({ application: { name, keyspace }, copy, turn, onOpen }: Props) {
  const [typed, setTyped] = useState('');
  const [filter, setFilter] = useState<string>();
  const [presses, setPresses] = useState(0);
  const [after, pager] = usePages(`${presses}`);
  const body = { keyspace, application: name, type: filter, after, local: copy.local };
  const answer = useAnswer<StatePage>('api/applications/states', { body, turn: turn + presses });
  const submit = (event: Event) => {
    event.preventDefault();
    setFilter(typed.trim() || undefined);
    setPresses(presses + 1);
  };
  const tools = (
    <form class="row" onSubmit={submit}>
      <input
        class="grows" aria-label="Grain type or ID" placeholder="cart, or cart/ann" autocomplete="off" autocapitalize="none"
        spellcheck={false} value={typed} onInput={event => setTyped(event.currentTarget.value)}
      />
      <button><Search />Filter</button>
    </form>
  );
  return (
    <Card id="stored-grains" title="Stored grains" note="Active or not. Select one to see its state" tools={tools}>
      <Answered answer={answer}>
        {({ grains, next }) => (
          <>
            {grains.length > 0 ? <Grains grains={grains} onOpen={onOpen} /> : <NoGrains filter={filter} />}
            {pager(next)}
          </>
        )}
      </Answered>
    </Card>
  );
}
