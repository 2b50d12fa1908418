import { Boxes } from 'lucide-preact';
import type { Cluster } from '../../api/applications';
import { plural } from '../../format';
import { Empty } from '../../parts/Answered';
import { DatacenterName, LiveBadge } from '../../parts/Badge';
import { ClusterBadge, lookOf } from '../../parts/ClusterBadge';
import { hueOf, overview } from '../../state/live';

function describe({ state, silos, grains }: Cluster) {
  if (state === 'lost') return 'No running silo, and no grains';
  if (state === 'registered') return `${plural(silos, 'silo')} in its membership table`;
  return `${plural(silos, 'silo')}, ${plural(grains, 'active grain')}`;
}

function Place({ datacenter, clusters, isOld }: { datacenter: string | null; clusters: Cluster[]; isOld: boolean }) {
  const isSilent = overview.value?.datacenters.some(one => one.name === datacenter && !one.answers) ?? false;
  return (
    <li class={isSilent ? 'place silent' : 'place'} data-place={datacenter ?? ''} data-hue={hueOf(datacenter ?? '')}>
      <div class="spread">
        <h3>{datacenter === null ? 'Datacenter not reported' : <DatacenterName name={datacenter} />}</h3>
        {isSilent && <LiveBadge tone="bad">Does not answer</LiveBadge>}
      </div>
      {clusters.map(cluster => (
        <div
          key={cluster.name} class="cluster" data-cluster={cluster.name} data-state={cluster.state} data-tone={lookOf(cluster, isOld).tone}
        >
          <p class="spread"><strong><Boxes /> <bdi>{cluster.name}</bdi></strong><ClusterBadge cluster={cluster} isOld={isOld} /></p>
          <p class="quiet">{describe(cluster)}</p>
        </div>
      ))}
      {clusters.length === 0 && <p class="quiet">No cluster reports this datacenter.</p>}
      {datacenter === null && <p class="quiet">Silos report their datacenter from release 0.6.0 on.</p>}
    </li>
  );
}

/** Draws each cluster inside its datacenter. Only administrators also see the datacenters that have none. */
export function Clusters({ clusters, isOld }: { clusters: Cluster[]; isOld: boolean }) {
  if (clusters.length === 0) {
    return <Empty title="No clusters" Icon={Boxes}>No running silo uses MultiDc for global grains, streams or clustering.</Empty>;
  }

  const reported = clusters.flatMap(one => one.datacenter ?? []);
  const known = reported.length > 0 ? overview.value?.datacenters.map(one => one.name) ?? [] : [];
  const places: (string | null)[] = [...new Set([...known, ...reported])].sort();
  if (reported.length < clusters.length) places.push(null);
  return (
    <ul class="places">
      {places.map(name => <Place key={name} datacenter={name} clusters={clusters.filter(one => one.datacenter === name)} isOld={isOld} />)}
    </ul>
  );
}
