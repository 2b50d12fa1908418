import { useMemo, useState } from 'preact/hooks';
import type { Bytes } from '../../api/data';
import { Choice } from '../../parts/Choice';
import { hexDump, indentBeginning, indentJson } from './valueForms';

type Form = 'Text' | 'JSON' | 'Bytes';

interface Props {
  value: Bytes;
  isCut: boolean;
  /** True if the whole value is known to be JSON, so that its beginning can be formatted too. */
  isJson?: boolean;
  /** Text before the JSON, which the JSON view leaves out. */
  header?: string;
}

function findJson({ value, isCut, isJson, header = '' }: Props) {
  // JSON may have characters that make `text` escape every backslash.
  if (isJson) return indentBeginning(new TextDecoder().decode(Uint8Array.from(atob(value.base64), byte => byte.charCodeAt(0))));
  return value.isText && !isCut && value.text.startsWith(header) ? indentJson(value.text.slice(header.length)) : undefined;
}

export function ValueText(props: Props) {
  const { value, isCut } = props;
  const json = useMemo(() => findJson(props), [value.base64, isCut]);
  const forms: Form[] = json ? ['Text', 'JSON', 'Bytes'] : ['Text', 'Bytes'];
  const [chosen, setChosen] = useState<Form | undefined>(undefined);
  const form = chosen && forms.includes(chosen) ? chosen : json ? 'JSON' : value.isText ? 'Text' : 'Bytes';
  const content = useMemo(() => {
    if (form === 'Bytes') return hexDump(value.base64);
    if (form === 'Text') return value.text;
    return json?.map(({ kind, text }, i) => (kind ? <span key={i} class={`json-${kind}`}>{text}</span> : text));
  }, [form, value.base64]);
  return (
    <div class="card-body">
      <div class="spread">
        <Choice name="Show as" options={forms.map(one => [one, one] as const)} value={form} onChange={setChosen} />
        <small>{isCut ? 'Truncated' : !value.base64 && 'The value is empty'}</small>
      </div>
      <pre class={form === 'Bytes' ? 'bytes' : undefined} role="group" aria-label="Content" tabIndex={0}>{content}</pre>
    </div>
  );
}
