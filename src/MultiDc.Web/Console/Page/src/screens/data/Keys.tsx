import { FileText, Folder, Timer } from 'lucide-preact';
import type { BytesIn, KeyPage, KeyRow } from '../../api/data';
import { size } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';
import type { Prefix } from './place';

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

/** The last part of a key. A key that ends with a slash has none, and is shown whole. */
const nameOf = ({ key, entry }: KeyRow) => (entry ? /[^/]+$/ : /[^/]*\/$/).exec(key.text)?.[0] ?? key.text;

export function Keys({ keyspace, prefix, bytes, chosen, turn, copy, onOpen, onChoose }: Props) {
  const [after, pager] = usePages(JSON.stringify(bytes));
  const answer = useAnswer<KeyPage>('api/data/keys', { body: { keyspace, prefix: bytes, after, folders: true, local: copy.local }, turn });
  const isChosen = (row: KeyRow) => row.key.base64 === chosen?.base64;
  const columns: Column<KeyRow>[] = [
    {
      name: 'Key',
      cell: ({ key, entry }) => (
        <button type="button" class="link key-name" onClick={() => (entry ? onChoose({ base64: key.base64 }) : onOpen(key))}>
          {entry ? <FileText /> : <Folder />}
          <span>{nameOf({ key, entry })}</span>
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
    <Answered answer={answer}>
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
