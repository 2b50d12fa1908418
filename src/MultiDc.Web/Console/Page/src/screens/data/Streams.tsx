import { RotateCw } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { ApplicationPage, DataKeyspace } from '../../api/data';
import { Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import { Choice } from '../../parts/Choice';
import type { LocalCopy } from '../../parts/LocalCopy';
import { useAnswer } from '../../state/useAnswer';
import { type ListProps, ParkedList, StreamList, SubscriptionList } from './StreamLists';

const filters = [[false, 'All'], [true, 'Behind']] as const;

export function Lists(props: ListProps) {
  const [stream, setStream] = useState<string>();
  const request = { ...props.request, stream };
  return (
    <>
      {stream === undefined
        ? <StreamList {...props} onChoose={setStream} />
        : <SubscriptionList {...props} request={request} onClose={() => setStream(undefined)} />}
      <ParkedList key={stream} {...props} request={request} />
    </>
  );
}

// An application can also be typed in, because only those with a running silo are known.
function Application({ keyspace, known, copy }: { keyspace: string; known: string[]; copy: LocalCopy }) {
  const [application, setApplication] = useState(known[0] ?? '');
  const [typed, setTyped] = useState(application);
  const [behind, setBehind] = useState(false);
  const [turn, setTurn] = useState(0);
  const request = { keyspace, application, behind, local: copy.local };
  const submit = (event: Event) => {
    event.preventDefault();
    setApplication(typed.trim());
    setTurn(turn + 1);
  };
  return (
    <div class="stack">
      <form class="row" onSubmit={submit}>
        <label for="application">Application</label>
        <input
          id="application" list="applications" autocomplete="off" autocapitalize="none" spellcheck={false}
          value={typed} onInput={event => setTyped(event.currentTarget.value)}
        />
        <datalist id="applications">{known.map(name => <option key={name} value={name} />)}</datalist>
        <button><RotateCw />Load</button>
        <Choice<boolean> name="Filter" options={filters} value={behind} onChange={setBehind} />
      </form>
      {application === ''
        ? <Card title="Streams"><Empty title="No application">Enter one that uses <code>AddMultiDcStreams()</code>.</Empty></Card>
        : <Lists key={JSON.stringify([application, behind])} request={request} turn={turn} />}
    </div>
  );
}

export function Streams({ keyspace: { name }, prefix, copy }: { keyspace: DataKeyspace; prefix: string; copy: LocalCopy }) {
  const answer = useAnswer<ApplicationPage>('api/data/grains', { body: { keyspace: name, prefix, local: copy.local } });
  const absence = <Empty title="Not available in an application's own console">Use <code>multidc streams list</code>.</Empty>;
  return (
    <Answered answer={answer}>
      {({ applications, canShow }) => (canShow
        ? <Application keyspace={name} known={applications.map(one => one.name)} copy={copy} />
        : <Card title="Streams">{absence}</Card>)}
    </Answered>
  );
}
