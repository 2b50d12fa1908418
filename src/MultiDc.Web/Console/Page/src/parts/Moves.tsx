import { count } from '../format';
import { overview } from '../state/live';
import { Card, Scrolls } from './Card';
import { Meter } from './Meter';

export function Moves() {
  const moves = overview.value?.moves ?? [];
  const changing = overview.value?.keyspaces.filter(one => one.isChanging) ?? [];
  if (moves.length + changing.length === 0) return null;
  return (
    <Card title="Moves">
      <Scrolls name="Moves">
        <ul class="list">
          {changing.map(({ name }) => <li key={name}>Keyspace <strong>{name}</strong> is changing its replicas</li>)}
          {moves.map(({ replica, from, to, detail, part }) => (
            <li key={replica}>
              <p class="spread"><strong>{replica}</strong><span>{from ?? 'a lost silo'} to {to ?? 'a lost silo'}</span></p>
              {part !== null && <Meter part={part} />}
              <p class="quiet">{part === null ? detail : `${count(100 * part)} % copied`}</p>
            </li>
          ))}
        </ul>
      </Scrolls>
    </Card>
  );
}
