import { MousePointerClick } from 'lucide-preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { BytesIn, DataKeyspace } from '../../api/data';
import { Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { Changes } from './Changes';
import { Keys } from './Keys';
import { folderAbove, goTo, type Prefix } from './place';
import { Value } from './Value';

/** The way back: the root, and each folder below it. */
function Crumbs({ root, prefix, onOpen }: { root: string; prefix: Prefix; onOpen: (prefix: Prefix) => void }) {
  const parts = prefix.text.startsWith(root) ? prefix.text.slice(root.length).match(/[^/]*\/|[^/]+/g) ?? [] : [];
  const openFirst = (count: number) => onOpen(folderAbove(prefix, root + parts.slice(0, count).join('')));
  return (
    <div class="crumbs" role="group" aria-label="Parent folders">
      <button type="button" class="link" onClick={() => onOpen({ text: root })}>{root || 'All keys'}</button>
      {parts.map((part, i) => (i === parts.length - 1
        ? <span key={i}>{part}</span>
        : <button key={i} type="button" class="link" onClick={() => openFirst(i + 1)}>{part}</button>))}
    </div>
  );
}

interface Props { keyspace: DataKeyspace; root: string; prefix: Prefix; copy: LocalCopy }

/** The chosen key lives here, and never in the address. */
export function Browser({ keyspace: { name, canList }, root, prefix, copy }: Props) {
  const [typed, setTyped] = useState(prefix.text);
  useLayoutEffect(() => setTyped(prefix.text), [prefix.text]);
  const head = useRef<HTMLDivElement>(null);
  const [key, setKey] = useState<BytesIn | undefined>(undefined);
  const [turn, setTurn] = useState(0);
  const again = () => setTurn(before => before + 1);
  const open = (next: Prefix) => {
    goTo(name, 'keys', next);
    setTyped(next.text);
    again();

    // The folder may have been far down in a long list.
    head.current?.scrollIntoView({ block: 'nearest' });
  };
  const get = () => setKey({ text: typed });
  const submit = (event: Event) => {
    event.preventDefault();
    if (canList) open(typed === prefix.text ? prefix : { text: typed });
    else get();
  };
  const bytes = prefix.base64 === undefined ? { text: prefix.text } : { base64: prefix.base64 };
  return (
    <div class="columns wide-first at-top">
      <Card title="Keys">
        <div class="card-body" ref={head}>
          <form class="row" onSubmit={submit}>
            <input
              class="grows" aria-label="Prefix or key" placeholder="Prefix or key" autocomplete="off" autocapitalize="none"
              spellcheck={false} value={typed} onInput={event => setTyped(event.currentTarget.value)}
            />
            {canList && <button class="primary">List</button>}
            <button type="button" disabled={!typed} onClick={get}>Get</button>
          </form>
          {canList && <Crumbs root={root} prefix={prefix} onOpen={open} />}
        </div>
        {canList
          ? <Keys keyspace={name} chosen={key} onOpen={open} onChoose={setKey} {...{ prefix, bytes, turn, copy }} />
          : <Empty title="Registers cannot be listed">Enter a key to read its value.</Empty>}
      </Card>
      <div class="stack">
        {key
          ? <Value key={JSON.stringify(key)} keyspace={name} bytes={key} copy={copy} />
          : <Card title="Value"><Empty title="Choose a key" Icon={MousePointerClick}>See it as text, JSON or bytes.</Empty></Card>}
        {canList && <Changes keyspace={name} prefix={bytes} onChange={again} onChoose={setKey} />}
      </div>
    </div>
  );
}
