import type { Health } from '../../api/data';
import { count } from '../../format';
import { AnswerBadge } from '../../parts/Answered';

const tones = { passing: 'good', warning: 'warn', critical: 'bad' } as const;

export const healths: Health[] = ['passing', 'warning', 'critical'];

export function HealthBadge({ health, instances }: { health: Health; instances?: number }) {
  return <AnswerBadge tone={tones[health]}>{instances === undefined ? health : `${count(instances)} ${health}`}</AnswerBadge>;
}

export function Tags({ tags }: { tags: string[] }) {
  return tags.length ? <ul class="chips tags" aria-label="Tags">{tags.map((tag, i) => <li key={i}>{tag}</li>)}</ul> : null;
}
