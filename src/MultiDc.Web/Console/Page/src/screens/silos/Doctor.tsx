import { Stethoscope } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { DoctorAnswer } from '../../api/data';
import { capital, plural, sentence, time } from '../../format';
import { Answered, Empty } from '../../parts/Answered';
import { Badge } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { Prose } from '../../parts/Prose';
import { overview } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';

// The doctor asks every replica.
const mostPolledShards = 256;
const tones = { critical: 'bad', warning: 'warn', note: 'plain' } as const;

function Findings({ doctor: { at, findings, unchecked, command } }: { doctor: DoctorAnswer }) {
  if (at === null) return <Empty title="This silo does not run the doctor" Icon={Stethoscope}>Run <code>{command}</code>.</Empty>;
  return (
    <>
      {findings.length === 0 && <Empty title="No findings" Icon={Stethoscope}><code>{command}</code> makes the same checks.</Empty>}
      <ul class="list">
        {findings.map(({ severity, check, text, remedy }, i) => (
          <li key={i}>
            <p class="row"><Badge tone={tones[severity]}>{severity}</Badge><strong>{check}</strong></p>
            <p>{sentence(capital(text))}</p>
            <p class="quiet">{remedy.startsWith('multidc ') ? <code>{remedy}</code> : <Prose text={remedy} />}</p>
          </li>
        ))}
      </ul>
      {unchecked.length > 0 && (
        <details class="card-body">
          <summary>{plural(unchecked.length, 'check')} could not be run</summary>
          {unchecked.map(({ check, reason }, i) => <p key={i}><strong>{check}</strong>: {reason}</p>)}
        </details>
      )}
    </>
  );
}

export function Doctor() {
  const [turn, setTurn] = useState(0);
  const isPolled = (overview.value?.shards ?? Infinity) <= mostPolledShards;
  const isAsked = isPolled || turn > 0;
  const answer = useAnswer<DoctorAnswer>(isAsked ? 'api/doctor' : null, { everyMs: isPolled ? 30_000 : undefined, turn });
  const tools = <button type="button" onClick={() => setTurn(turn + 1)}><Stethoscope />Check now</button>;
  return (
    <Card title="Doctor" note={answer.value?.at ? `Checked at ${time(answer.value.at)}` : undefined} tools={tools}>
      {isAsked
        ? <Answered answer={answer}>{doctor => <Findings doctor={doctor} />}</Answered>
        : <Empty title="Not checked" Icon={Stethoscope}>The doctor asks every replica. In a large system it runs only on request.</Empty>}
    </Card>
  );
}
