import { Search } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { Application, StatePage, StoredGrain } from '../../api/applications';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

const columns: Column<StoredGrain>[] = [
  {
    name: 'Grain',
    cell: ({ id, isShortened }) => (
      <><bdi class="mono">{id.text}</bdi>{isShortened && <small class="line">Its id is too long, and is stored as a hash</small>}</>
    ),
  },
  { name: 'States', width: 40, cell: ({ states }) => states.map(name => <bdi key={name.base64} class="line">{name.text}</bdi>) },
];

interface Props { application: Application; copy: LocalCopy; turn: number }

function Pages({ application: { name, keyspace }, copy, turn, type }: Props & { type: string | undefined }) {
  const [after, pager] = usePages();
  const body = { keyspace, application: name, type, after, local: copy.local };
  const answer = useAnswer<StatePage>('api/applications/states', { body, turn });
  return (
    <Answered answer={answer} onLocal={copy.choose}>
      {({ grains, next }) => (
        <>
          {grains.length > 0
            ? <Table name="Stored grains" isNarrow columns={columns} rows={grains} nameOf={one => one.id.base64} />
            : <Empty title={type ? 'No grain of this type has stored state' : 'No stored grains'} />}
          {pager(next)}
        </>
      )}
    </Answered>
  );
}

export function StoredGrains(props: Props) {
  const [typed, setTyped] = useState('');
  const [type, setType] = useState<string>();
  const submit = (event: Event) => {
    event.preventDefault();
    setType(typed.trim() || undefined);
  };
  const tools = (
    <form class="row" onSubmit={submit}>
      <input
        class="grows" aria-label="Grain type" placeholder="cart" autocomplete="off" autocapitalize="none" spellcheck={false}
        value={typed} onInput={event => setTyped(event.currentTarget.value)}
      />
      <button><Search />Filter</button>
    </form>
  );
  return (
    <Card id="stored-grains" title="Stored grains" note="Active or not" tools={tools}>
      <Pages key={type ?? ''} {...props} type={type} />
    </Card>
  );
}
