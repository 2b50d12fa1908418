import { FileText, Folder, Timer } from 'lucide-preact';
import type { BytesIn, KeyPage, KeyRow } from '../../api/data';
import { size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

/** What somebody has typed, or a folder from an answer, whose bytes need not be text. */
export interface Prefix { text: string; base64?: string }

interface Props {
  keyspace: string;
  prefix: Prefix;
  bytes: BytesIn;
  chosen: BytesIn | undefined;
  turn: number;
  copy: LocalCopy;
  onOpen: (prefix: Prefix) => void;
  onChoose: (key: BytesIn) => void;
}

export function Keys({ keyspace, prefix, bytes, chosen, turn, copy, onOpen, onChoose }: Props) {
  const [after, pager] = usePages();
  const answer = useAnswer<KeyPage>('api/data/keys', { body: { keyspace, prefix: bytes, after, folders: true, local: copy.local }, turn });
  const folder = prefix.text.slice(0, prefix.text.lastIndexOf('/') + 1);
  const isChosen = (row: KeyRow) => row.key.base64 === chosen?.base64;
  const columns: Column<KeyRow>[] = [
    {
      name: 'Key',
      cell: ({ key, entry }) => (
        <button type="button" class="link key-name" onClick={() => (entry ? onChoose({ base64: key.base64 }) : onOpen(key))}>
          {entry ? <FileText /> : <Folder />}
          <span>{(key.text.startsWith(folder) && key.text.slice(folder.length)) || key.text}</span>
        </button>
      ),
    },
    {
      name: 'Value', width: 36,
      cell: ({ entry }) => (entry ? <span class="cut mono quiet">{entry.value.text}</span> : <small>folder</small>),
    },
    {
      name: 'Size', width: 24, kind: 'number',
      cell: ({ entry }) => entry && <>{entry.expires && <Timer role="img" aria-label="expires" />} {size(entry.size)}</>,
    },
  ];
  return (
    <Answered answer={answer} onLocal={copy.choose}>
      {({ rows, next }) => (
        <>
          {rows.length > 0
            ? <Table name="Keys" isNarrow columns={columns} rows={rows} nameOf={row => row.key.text} isChosen={isChosen} />
            : (
              <Empty title={next || after ? 'No keys on this page' : prefix.text ? 'No key has this prefix' : 'This keyspace is empty'}>
                {!next && !after && <>Write one with <code>multidc put</code>.</>}
              </Empty>
            )}
          {pager(next)}
        </>
      )}
    </Answered>
  );
}
