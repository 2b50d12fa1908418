import type { ComponentChildren } from 'preact';

export interface Column<T> {
  name: string;
  /** In percent. Fixed, so that columns do not jump when figures change. Columns without one share the rest. */
  width?: number;
  /** A number stands at the right. A wide cell takes a whole line on a telephone. */
  kind?: 'number' | 'wide';
  cell: (row: T) => ComponentChildren;
}

interface Props<T> {
  name: string;
  columns: Column<T>[];
  rows: T[];
  nameOf: (row: T) => string;
  isChosen?: (row: T) => boolean;
  /** It has so few columns that it stays a table on a telephone. */
  isNarrow?: boolean;
}

/** Where there is no room, each row becomes a block of named values. */
export function Table<T>({ name, columns, rows, nameOf, isChosen, isNarrow }: Props<T>) {
  return (
    <div class={isNarrow ? 'table' : 'table folds'}>
      <table aria-label={name}>
        <thead>
          <tr>
            {columns.map(({ name, width, kind }) => (
              <th key={name} scope="col" class={kind} style={{ width: width && `${width}%` }}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(row => (
            <tr key={nameOf(row)} data-row={nameOf(row)} class={isChosen?.(row) ? 'chosen' : undefined}>
              {columns.map(({ name, kind, cell }, i) => (i === 0
                ? <th key={name} scope="row">{cell(row)}</th>
                : <td key={name} class={kind} data-name={name}>{cell(row)}</td>))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
