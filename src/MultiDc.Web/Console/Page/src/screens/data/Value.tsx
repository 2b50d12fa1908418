import { Download } from 'lucide-preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { BytesIn, Entry, ValueAnswer, ValueRequest } from '../../api/data';
import { Failure, send } from '../../api/request';
import { age, capital, sentence, size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Card, Facts } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { useAnswer } from '../../state/useAnswer';
import { ValueText } from './ValueText';

async function save(request: ValueRequest) {
  const content = await (await send('api/data/download', request, AbortSignal.timeout(60_000))).blob();
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(content), download: 'value.bin' });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

// A lease of somebody else is refused, and the audit log would note each try.
const hidesLease = ({ entry, ttlMs }: ValueAnswer) => entry?.expires === true && ttlMs === null;

function Found({ answer: { ttlMs, shard }, entry }: { answer: ValueAnswer; entry: Entry }) {
  return (
    <>
      <ValueText value={entry.value} isCut={entry.isCut} />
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
  const request = { keyspace, key: bytes, local: copy.local };
  const answer = useAnswer<ValueAnswer>('api/data/value', { body: request, everyMs: 2_000, isFinal: hidesLease });
  const [failure, setFailure] = useState<Failure | undefined>(undefined);
  const download = () => void save(request).then(() => setFailure(undefined), (error: unknown) => setFailure(Failure.of(error)));

  // On a telephone, the value stands below a long list.
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => { top.current?.scrollIntoView({ block: 'nearest' }); }, []);
  return (
    <div ref={top}>
      <Card id="value" title="Value" tools={answer.value?.entry && <button type="button" onClick={download}><Download />Download</button>}>
        {failure && <p class="card-body bad" role="alert">{sentence(capital(failure.message))}</p>}
        <Answered answer={answer} onLocal={copy.choose}>
          {value => (
            <>
              <p class="card-body mono whole-key">{value.key.text}</p>
              {value.entry ? <Found answer={value} entry={value.entry} /> : <Empty title="This key does not exist" />}
            </>
          )}
        </Answered>
      </Card>
    </div>
  );
}
