import { Download } from 'lucide-preact';
import { useState } from 'preact/hooks';
import { Failure, send } from '../api/request';
import { capital, sentence } from '../format';

interface Props { path: string; request: object; file: string }

async function save({ path, request, file }: Props) {
  const content = await (await send(path, request, AbortSignal.timeout(60_000))).blob();
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(content), download: file });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export function DownloadButton(props: Props) {
  const [failure, setFailure] = useState<Failure | undefined>(undefined);
  const download = () => void save(props).then(() => setFailure(undefined), (error: unknown) => setFailure(Failure.of(error)));
  return (
    <>
      <button type="button" onClick={download}><Download />Download</button>
      {failure && <p class="bad" role="alert">{sentence(capital(failure.message))}</p>}
    </>
  );
}
