import type { SlowSilo } from '../api/history';
import { capital } from '../format';
import { LiveBadge } from './Badge';

export function SlowBadge({ slow: { state } }: { slow: SlowSilo }) {
  return <LiveBadge tone={state === 'degraded' ? 'warn' : 'plain'}>{capital(state)}</LiveBadge>;
}
