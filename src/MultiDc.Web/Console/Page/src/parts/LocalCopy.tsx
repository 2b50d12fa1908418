import { useState } from 'preact/hooks';
import { OldNote } from './Answered';

export type LocalCopy = ReturnType<typeof useLocalCopy>;

/** Without a majority, the viewer may choose to read the replicas of the silo's datacenter. The note says so for as long as that lasts. */
export function useLocalCopy() {
  const [local, setLocal] = useState(false);
  const note = local && (
    <OldNote>
      This is one datacenter's copy and may be stale. <button type="button" onClick={() => setLocal(false)}>Ask the majority again</button>
    </OldNote>
  );
  return { local, note, choose: () => setLocal(true) };
}
