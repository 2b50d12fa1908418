import { Pause, Radio } from 'lucide-preact';
import { useEffect, useState } from 'preact/hooks';
import type { BytesIn, Change, ChangeMessage } from '../../api/data';
import { Failure, listen, pause } from '../../api/request';
import { plural, sentence, time } from '../../format';
import { Empty, Loading, OldNote, Refusal } from '../../parts/Answered';
import { Card, Scrolls } from '../../parts/Card';

const mostChanges = 100;
const listAgainMs = 2_000;

interface Feed { changes: Change[]; skipped: number; stands: boolean; failure?: Failure }

interface Props { keyspace: string; prefix: BytesIn; onChange: () => void; onChoose: (key: BytesIn) => void }

function useFeed({ keyspace, prefix, onChange }: Props): Feed {
  const [feed, setFeed] = useState<Feed>({ changes: [], skipped: 0, stands: false });
  useEffect(() => {
    const left = new AbortController();
    let hasNews = true;
    const timer = setInterval(() => {
      if (hasNews) onChange();
      hasNews = false;
    }, listAgainMs);
    async function read(): Promise<Failure> {
      for await (const { changes, skipped, end } of listen<ChangeMessage>('api/data/changes', { keyspace, prefix }, left.signal)) {
        if (end) return new Failure(end.message, end.kind);
        hasNews ||= changes.length > 0;
        setFeed(before => ({
          changes: [...changes.toReversed(), ...before.changes].slice(0, mostChanges), skipped: before.skipped + skipped, stands: true,
        }));
      }

      return new Failure('the stream has ended', 'unreachable');
    }

    void (async () => {
      while (!left.signal.aborted) {
        const failure = await read().catch((error: unknown) => Failure.of(error));
        setFeed(before => ({ ...before, failure, changes: failure.kind === 'denied' ? [] : before.changes }));
        if (failure.kind === 'denied') return;
        await pause(2_000);
      }
    })();
    return () => {
      left.abort();
      clearInterval(timer);
    };
  }, []);
  return feed;
}

function Watch(props: Props) {
  const { changes, skipped, stands, failure } = useFeed(props);
  if (!changes.length) {
    if (failure) return <Refusal failure={failure} />;
    return stands ? <Empty title="Watching" Icon={Radio}>No key with this prefix has changed yet.</Empty> : <Loading />;
  }

  return (
    <>
      {failure && <OldNote>Changes are being missed: {sentence(failure.message)}</OldNote>}
      <Scrolls name="Changes">
        <ol class="changes">
          {changes.map(({ key, entry, revision, at }) => (
            <li key={`${revision} ${key.base64}`}>
              <time class="quiet">{time(at)}</time>
              <button type="button" class="link cut mono" onClick={() => props.onChoose({ base64: key.base64 })}>{key.text}</button>
              {entry ? <span class="cut mono quiet">{entry.value.text}</span> : <span class="bad">deleted</span>}
            </li>
          ))}
        </ol>
      </Scrolls>
      {skipped > 0 && <p class="key">{plural(skipped, 'more change')} came too fast to show.</p>}
    </>
  );
}

/** A watch costs the silos something for each shard, so it begins only on request. */
export function Changes(props: Props) {
  const [isOn, setOn] = useState(false);
  const tools = <button type="button" onClick={() => setOn(!isOn)}>{isOn ? <><Pause />Stop</> : <><Radio />Watch</>}</button>;
  return (
    <Card id="changes" title="Live changes" tools={tools}>
      {isOn
        ? <Watch key={JSON.stringify(props.prefix)} {...props} />
        : <p class="card-body quiet">Watch this prefix to see each change as it happens. The key list updates too.</p>}
    </Card>
  );
}
