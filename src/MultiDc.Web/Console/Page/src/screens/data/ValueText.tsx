import { useMemo, useState } from 'preact/hooks';
import type { Bytes } from '../../api/data';
import { Choice } from '../../parts/Choice';
import { hexDump, indentJson } from './valueForms';

type Form = 'Text' | 'JSON' | 'Bytes';

export function ValueText({ value, isCut }: { value: Bytes; isCut: boolean }) {
  const json = useMemo(() => (value.isText && !isCut ? indentJson(value.text) : undefined), [value.base64, isCut]);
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
