import type { Cluster } from '../api/applications';
import { isStale } from '../state/live';
import { Badge, looks, type Tone } from './Badge';

const states: Record<Cluster['state'], { name: string; tone: Tone }> = {
  open: { name: 'Open', tone: 'good' },
  draining: { name: 'Draining', tone: 'warn' },
  drained: { name: 'Drained', tone: 'plain' },
  unreachable: { name: 'Unreachable', tone: 'bad' },
  lost: { name: 'Lost', tone: 'bad' },
  registered: { name: 'Registered', tone: 'plain' },
};

/** An old answer gives no verdict. */
export const lookOf = (cluster: Cluster, isOld: boolean) => (isOld || isStale.value ? looks.unknown : states[cluster.state]);

export function ClusterBadge({ cluster, isOld }: { cluster: Cluster; isOld: boolean }) {
  const { name, tone } = lookOf(cluster, isOld);
  return <Badge tone={tone}>{name}</Badge>;
}
