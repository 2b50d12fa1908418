import { Crown, X } from 'lucide-preact';
import type { Shard } from '../../api/history';
import { siloName } from '../../format';
import { hueOf } from '../../state/live';

/** Lost replicas keep their place among the others. */
export function Replicas({ shard }: { shard: Shard }) {
  const all = [
    ...shard.replicas.map(replica => ({ ...replica, isLost: false })),
    ...shard.lostReplicas.map(replica => ({ ...replica, leads: false, isLost: true })),
  ].sort((a, b) => a.datacenter.localeCompare(b.datacenter) || (a.silo ?? '').localeCompare(b.silo ?? ''));
  return (
    <ul class="chips">
      {all.map(({ datacenter, silo, leads, isWitness, isLost }, i) => (
        <li
          key={i} class={isLost ? 'replica lost' : leads ? 'replica leads' : 'replica'} data-hue={hueOf(datacenter)}
          title={`${datacenter}: ${isLost ? 'does not answer' : leads ? 'leader' : 'follower'}`}
        >
          {isLost ? <X /> : leads ? <Crown /> : <i />}
          {siloName(datacenter, silo)}{isWitness && ' (witness)'}
          {(isLost || leads) && <span class="unseen">{isLost ? ' does not answer' : ' leads'}</span>}
        </li>
      ))}
    </ul>
  );
}
