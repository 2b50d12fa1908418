import { age, size } from '../format';
import { overview } from '../state/live';
import { Card, Scrolls } from './Card';

export function CatchUps() {
  const all = overview.value?.catchUps ?? [];
  if (all.length === 0) return null;
  return (
    <Card title="Catching up">
      <Scrolls name="Replicas that are catching up">
        <ul class="list">
          {all.map(({ replica, needsSnapshot, bytesLeft, secondsLeft, writeBytesPerSecond }) => (
            <li key={replica}>
              <p class="spread">
                <strong>{replica}</strong>
                <span>
                  {bytesLeft === null ? 'size not counted yet' : `${size(bytesLeft)} left`}
                  {secondsLeft !== null && `, about ${age(1000 * secondsLeft)}`}
                </span>
              </p>
              <p class="quiet">
                {needsSnapshot ? 'From a snapshot.' : 'From the log.'}
                {writeBytesPerSecond !== null && ` Writes to its shard are throttled to ${size(writeBytesPerSecond)}/s.`}
              </p>
            </li>
          ))}
        </ul>
      </Scrolls>
    </Card>
  );
}
