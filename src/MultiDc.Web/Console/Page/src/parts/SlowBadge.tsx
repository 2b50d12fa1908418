import type { SlowSilo } from '../api/history';
import { LiveBadge } from './Badge';

export function SlowBadge({ slow: { state } }: { slow: SlowSilo }) {
  return state === 'degraded' ? <LiveBadge tone="warn">Degraded</LiveBadge> : <LiveBadge tone="plain">Recovering</LiveBadge>;
}
