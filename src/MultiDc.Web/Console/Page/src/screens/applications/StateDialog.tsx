import { RotateCw, X } from 'lucide-preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Application, GrainState, StateAnswer } from '../../api/applications';
import type { Bytes } from '../../api/data';
import { size } from '../../format';
import { Answered, Empty, LastKnown } from '../../parts/Answered';
import { Facts } from '../../parts/Card';
import { Choice } from '../../parts/Choice';
import { DownloadButton } from '../../parts/DownloadButton';
import type { LocalCopy } from '../../parts/LocalCopy';
import { isStale } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';
import { ValueText } from '../data/ValueText';

/** Without `state`, the grain's first one. */
export interface OpenedGrain { id: string; tag: string; state?: Bytes }

const notes: Record<GrainState['format'], string | undefined> = {
  json: undefined,
  exact: 'Ordinary JSON would change this state, so it is stored as an exact copy, which names its types and has its numbers as text.',
  binary: "This state is in Orleans' binary format, which only the application can read.",
  other: "The application's own serializer has written this state.",
};

function Content({ state: { format, key, entry } }: { state: GrainState }) {
  return (
    <>
      {notes[format] && <p class="card-body quiet">{notes[format]}</p>}
      <ValueText key={key.base64} value={entry.value} isCut={entry.isCut} isJson={format === 'json' || format === 'exact'} />
      <Facts class="settings" of={[
        ['Size', size(entry.size)],
        ['Writes', entry.version],
        ['Revision', entry.revision],
        ['Key', <bdi class="mono grain-id">{key.text}</bdi>],
      ]} />
    </>
  );
}

interface Props { application: Application; grain: OpenedGrain; copy: LocalCopy; onClose: () => void }

/** A state can have 16 MiB, so it is read again only on request. */
export function StateDialog({ application: { name, keyspace }, grain, copy, onClose }: Props) {
  const [chosen, setChosen] = useState(grain.state?.base64);
  const [turn, setTurn] = useState(0);
  const named = chosen === undefined ? undefined : { base64: chosen };
  const body = { keyspace, application: name, tag: grain.tag, state: named, local: copy.local };
  const answer = useAnswer<StateAnswer>('api/applications/state', { body, turn });
  const heading = useId();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog id="state" ref={dialog} aria-labelledby={heading} onClose={onClose}>
      <div class="card-head">
        <h2 id={heading}><bdi class="mono grain-id">{grain.id}</bdi></h2>
        <div class="tools row">
          <button type="button" onClick={() => setTurn(turn + 1)}><RotateCw />Refresh</button>
          {answer.value?.state && <DownloadButton path="api/applications/state/download" request={body} file="state.bin" />}
          <button type="button" onClick={() => dialog.current?.close()}><X />Close</button>
        </div>
      </div>
      {copy.note}
      {isStale.value && !answer.failure && <LastKnown />}
      <Answered answer={answer}>
        {({ names, state }) => (
          <>
            {names.length > 0 && (
              <div class="card-body">
                <div class="row">
                  <span class="quiet" aria-hidden="true">State</span>
                  <Choice
                    name="State" options={names.map(one => [one.base64, one.text] as const)} value={chosen ?? state?.name.base64 ?? ''}
                    onChange={setChosen}
                  />
                </div>
              </div>
            )}
            {state ? <Content state={state} /> : <Empty title="Nothing is stored">The state has been cleared.</Empty>}
          </>
        )}
      </Answered>
    </dialog>
  );
}
