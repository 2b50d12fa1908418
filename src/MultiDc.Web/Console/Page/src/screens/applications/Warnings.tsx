import type { ApplicationStatus } from '../../api/applications';
import { capital, sentence } from '../../format';
import { icons } from '../../parts/Badge';
import { Card } from '../../parts/Card';

export function Warnings({ warnings }: { warnings: ApplicationStatus['warnings'] }) {
  if (warnings.length === 0) return <Card title="Warnings" note="No problems were found in this application's setup">{null}</Card>;
  return (
    <Card title="Warnings" id="warnings">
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
