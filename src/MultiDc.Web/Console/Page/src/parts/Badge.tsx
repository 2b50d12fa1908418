import { CircleCheck, CircleHelp, Info, type LucideIcon, OctagonX, TriangleAlert } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { State } from '../api/history';
import { hueOf, isStale } from '../state/live';

export type Tone = 'good' | 'warn' | 'bad' | 'plain' | 'unknown';

/** Each tone has a shape of its own: colour is never the only signal. */
export const icons: Record<Tone, LucideIcon> = { good: CircleCheck, warn: TriangleAlert, bad: OctagonX, plain: Info, unknown: CircleHelp };

export const looks = {
  safe: { name: 'Safe', tone: 'good', file: 'icon-safe.svg' },
  noReserve: { name: 'No redundancy', tone: 'warn', file: 'icon-no-reserve.svg' },
  down: { name: 'Down', tone: 'bad', file: 'icon-down.svg' },
  unknown: { name: 'No data', tone: 'unknown', file: 'icon-unknown.svg' },
} as const;

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  const Icon = icons[tone];
  return <span class="badge" data-tone={tone}><Icon />{children}</span>;
}

/** A judgement about now. Old data give none. */
export function LiveBadge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return isStale.value ? <Badge tone="unknown">{looks.unknown.name}</Badge> : <Badge tone={tone}>{children}</Badge>;
}

export function StateBadge({ state, isCalm }: { state: State | 'unknown'; isCalm?: boolean | undefined }) {
  return <LiveBadge tone={isCalm && state === 'noReserve' ? 'plain' : looks[state].tone}>{looks[state].name}</LiveBadge>;
}

export function DatacenterName({ name }: { name: string }) {
  return <span class="datacenter-name" data-hue={hueOf(name)}>{name}</span>;
}
