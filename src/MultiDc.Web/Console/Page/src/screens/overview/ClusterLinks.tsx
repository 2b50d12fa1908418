import type { StatusPage } from '../../api/applications';
import { plural } from '../../format';
import { icons } from '../../parts/Badge';
import { lookOf } from '../../parts/ClusterBadge';
import { addressOfApplication, idOf, isSearchCheap, useApplications, useStatus } from '../../state/applications';
import { me } from '../../state/me';
import type { Answer } from '../../state/useAnswer';

const mostApplications = 5;

/** The clusters of the first applications, if the visitor may read data. */
export function useClusters(): Answer<StatusPage> {
  const found = useApplications(isSearchCheap() && me.value?.screens.includes('data') === true);
  return useStatus(found.value?.applications.slice(0, mostApplications) ?? []);
}

export function ClusterLinks({ answer: { value, failure }, datacenter }: { answer: Answer<StatusPage>; datacenter: string }) {
  const here = (value?.applications ?? []).flatMap(application =>
    application.clusters.filter(one => one.datacenter === datacenter).map(cluster => ({ application, cluster })));
  if (here.length === 0) return null;
  return (
    <ul class="chips cluster-links" aria-label={`Application clusters in ${datacenter}`}>
      {here.map(({ application, cluster }) => {
        const { name, tone } = lookOf(cluster, failure !== undefined);
        const Icon = icons[tone];
        return (
          <li key={`${idOf(application)}/${cluster.name}`} data-cluster={cluster.name} data-state={cluster.state}>
            <a class="badge" data-tone={tone} href={addressOfApplication(application)}>
              <Icon /><bdi class="cut">{cluster.name}</bdi>
              <span>· {tone === 'good' ? plural(cluster.grains, 'grain') : name.toLowerCase()}</span>
            </a>
          </li>
        );
      })}
    </ul>
  );
}
