import type { ApplicationStatus } from '../../api/applications';
import { capital, sentence } from '../../format';
import { LastKnown } from '../../parts/Answered';
import { icons } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { isStale } from '../../state/live';

/** An old answer cannot tell that there are no problems. */
export function Warnings({ warnings, isOld }: { warnings: ApplicationStatus['warnings']; isOld: boolean }) {
  if (warnings.length === 0) {
    const note = isOld || isStale.value ? 'The setup cannot be checked now' : "No problems were found in this application's setup";
    return <Card title="Warnings" id="warnings" note={note}>{null}</Card>;
  }

  return (
    <Card title="Warnings" id="warnings">
      {isOld && <LastKnown />}
      <ul class="list">
        {warnings.map(({ text, remedy }, i) => (
          <li key={i} data-tone="warn">
            <p><icons.warn />{sentence(capital(text))}</p>
            {remedy !== null && <p class="quiet">{remedy.startsWith('multidc ') ? <code>{remedy}</code> : remedy}</p>}
          </li>
        ))}
      </ul>
    </Card>
  );
}
