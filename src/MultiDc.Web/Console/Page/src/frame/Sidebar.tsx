import { UserRound } from 'lucide-preact';
import { StateBadge } from '../parts/Badge';
import { isStale, overview, state } from '../state/live';
import { me, seesSystem } from '../state/me';
import { addressOf } from '../state/route';
import { offered, screen } from './screens';

export function Sidebar() {
  const seen = overview.value;
  return (
    <header class="sidebar">
      <div class="brand">
        <img src="icon.svg" alt="" width="32" height="32" />
        <div><strong>MultiDc</strong><span class="cut">{seen?.system ?? 'Console'}</span></div>
      </div>
      <div class="system-state" role="status">{seesSystem.value && <StateBadge state={state.value} isCalm={seen?.isAsBuilt} />}</div>
      <nav aria-label="Screens">
        {offered.value.map(({ id, name, Icon }) => (
          <a key={id} href={id === 'overview' ? addressOf() : addressOf(id)} aria-current={id === screen.value.id ? 'page' : undefined}>
            <Icon />{name}
          </a>
        ))}
      </nav>
      <div class="viewer">
        {me.value?.user && <p><UserRound /><span class="cut">{me.value.user}</span></p>}
        {seen && (
          <p>
            <span class={isStale.value ? 'pulse off' : 'pulse'} />
            <span class="cut">{isStale.value ? 'Reconnecting' : `Live from ${seen.seenFrom}`}</span>
          </p>
        )}
        <a href="licenses.txt">Licences</a>
      </div>
    </header>
  );
}
