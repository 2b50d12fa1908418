import { useEffect } from 'preact/hooks';
import { isLocal } from '../state/outage';
import { OldNote } from './Answered';

export type LocalCopy = ReturnType<typeof useLocalCopy>;

/** Without a majority, the viewer may choose to read the replicas of the silo's datacenter. The note says so for as long as that lasts. */
export function useLocalCopy() {
  const askMajority = () => { isLocal.value = false; };
  useEffect(() => askMajority, []);
  const local = isLocal.value;
  const note = local && (
    <OldNote>
      This is one datacenter's copy and may be stale. <button type="button" onClick={askMajority}>Ask the majority again</button>
    </OldNote>
  );
  return { local, note };
}
