import { addressOf, detail, route, visit } from '../../state/route';

/** What somebody has typed, or a folder from an answer, whose bytes need not be text. */
export interface Prefix { text: string; base64?: string; isText?: boolean }

const isPrefix = (value: unknown): value is Prefix =>
  typeof value === 'object' && value !== null && 'text' in value && typeof value.text === 'string';

/** The prefix that the screen shows. Undefined if the address names none. */
export function currentPrefix(): Prefix | undefined {
  const folder = route.value[3];
  if (isPrefix(detail.value)) return detail.value;
  return folder === undefined ? undefined : { text: folder };
}

/** The folder above a prefix that is shown as `text`. Escapes in that text are not its bytes, but both have the same slashes. */
export function folderAbove({ base64, isText }: Prefix, text: string): Prefix {
  if (isText !== false || base64 === undefined) return { text };
  const folders = atob(base64).split('/', text.split('/').length - 1);
  return { text, base64: btoa(`${folders.join('/')}/`), isText };
}

/** The address has only the folder, because a typed prefix may be a whole key, and browsers record addresses. */
export function goTo(keyspace: string, view: string, prefix?: Prefix) {
  const text = (prefix?.isText === false ? prefix.text.split('\\')[0] : prefix?.text) ?? '';
  const folder = text.slice(0, text.lastIndexOf('/') + 1);
  const parts = folder === '' ? [view].filter(one => one !== 'keys') : [view, folder];
  visit(addressOf('data', keyspace, ...parts), prefix?.text === folder ? null : prefix);
}
