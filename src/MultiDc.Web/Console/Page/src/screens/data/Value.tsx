import { useEffect, useRef } from 'preact/hooks';
import type { BytesIn, Entry, ValueAnswer, ValueRequest } from '../../api/data';
import { age, size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card, Facts } from '../../parts/Card';
import { DownloadButton } from '../../parts/DownloadButton';
import type { LocalCopy } from '../../parts/LocalCopy';
import { addressOfApplication } from '../../state/applications';
import { useAnswer } from '../../state/useAnswer';
import { applicationOfState } from './valueForms';
import { ValueText } from './ValueText';

// A lease of somebody else is refused, and the audit log would note each try.
const hidesLease = ({ entry, ttlMs }: ValueAnswer) => entry?.expires === true && ttlMs === null;

function Found({ keyspace, answer: { key, ttlMs, shard }, entry }: { keyspace: string; answer: ValueAnswer; entry: Entry }) {
  const name = applicationOfState(key.text);
  return (
    <>
      {name !== undefined && (
        <p class="card-body quiet">
          <span>
            This is a grain's state. The number at its start is the version of its stored format, and the JSON view leaves it out.
            The <a class="in-text" href={addressOfApplication({ name, keyspace })}>Applications screen</a> opens states of every format.
          </span>
        </p>
      )}
      <ValueText value={entry.value} isCut={entry.isCut} header={name === undefined ? '' : '1:'} />
      <Facts class="settings" of={[
        ['Size', size(entry.size)],
        ['Revision', entry.revision],
        ['Created at revision', entry.createRevision],
        ['Version', entry.version],
        ['Time to live', ttlMs !== null ? age(ttlMs) : entry.expires ? 'not known' : 'no expiry'],
        ['Shard', shard],
      ]} />
    </>
  );
}

export function Value({ keyspace, bytes, copy }: { keyspace: string; bytes: BytesIn; copy: LocalCopy }) {
  const request: ValueRequest = { keyspace, key: bytes, local: copy.local };
  const answer = useAnswer<ValueAnswer>('api/data/value', { body: request, everyMs: 2_000, isFinal: hidesLease });
  const tools = answer.value?.entry && <DownloadButton path="api/data/download" request={request} file="value.bin" />;

  // On a telephone, the value stands below a long list.
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => { top.current?.scrollIntoView({ block: 'nearest' }); }, []);
  return (
    <div ref={top}>
      <Card id="value" title="Value" tools={tools}>
        <Answered answer={answer}>
          {value => (
            <>
              <p class="card-body mono whole-key">{value.key.text}</p>
              {value.entry ? <Found keyspace={keyspace} answer={value} entry={value.entry} /> : <Empty title="This key does not exist" />}
            </>
          )}
        </Answered>
      </Card>
    </div>
  );
}
