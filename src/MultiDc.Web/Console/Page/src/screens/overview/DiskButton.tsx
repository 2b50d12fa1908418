import { HardDrive, Snail } from 'lucide-preact';
import { ControlButton } from '../../parts/ControlButton';
import { playground } from '../../state/playground';

/** Shown only in a playground, while the datacenter runs. */
export function DiskButton({ name }: { name: string }) {
  const datacenter = playground.value?.datacenters.find(one => one.name === name);
  if (datacenter?.state !== 'running') return null;
  const { hasSlowDisk } = datacenter;
  const label = hasSlowDisk ? 'Restore disk' : 'Slow disk';
  return (
    <ControlButton
      class={hasSlowDisk ? 'disk primary' : 'disk'} aria-label={`${label} in ${name}`}
      action={`datacenters/${encodeURIComponent(name)}/disk/${hasSlowDisk ? 'restore' : 'slow'}`}
    >
      {hasSlowDisk ? <HardDrive /> : <Snail />}{label}
    </ControlButton>
  );
}
