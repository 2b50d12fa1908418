import { Stethoscope } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { DoctorAnswer } from '../../api/data';
import { capital, count, sentence, time } from '../../format';
import { Answered, Empty, OldNote } from '../../parts/Answered';
import { Badge } from '../../parts/Badge';
import { Card } from '../../parts/Card';
import { Prose } from '../../parts/Prose';
import { isStale, overview, state } from '../../state/live';
import { useAnswer } from '../../state/useAnswer';

// The doctor asks every replica.
const mostPolledShards = 256;
const tones = { critical: 'bad', warning: 'warn', note: 'plain' } as const;

/** The silo reuses a result for some time, so it may be from before an outage that the page already shows. */
function isOutdated({ at, findings }: DoctorAnswer) {
  const isInTrouble = state.value === 'down' || (state.value === 'noReserve' && !overview.value?.isAsBuilt);
  return at !== null && isInTrouble && findings.every(one => one.severity === 'note');
}

function Findings({ doctor, isOld }: { doctor: DoctorAnswer; isOld: boolean }) {
  const { at, findings, unchecked, command, omitted } = doctor;
  if (at === null) return <Empty title="This silo does not run the doctor" Icon={Stethoscope}>Run <code>{command}</code>.</Empty>;
  const verdict = unchecked.length > 0 ? 'No findings in the checks that ran' : 'No findings';
  return (
    <>
      {isOutdated(doctor) && <OldNote>This result does not explain the system's present state, and may be older than it.</OldNote>}
      {findings.length === 0 && (isOld || isOutdated(doctor)
        ? <Empty title="No current result" Icon={Stethoscope}>Run <code>{command}</code>, or wait for the next check.</Empty>
        : <Empty title={verdict} Icon={Stethoscope}><code>{command}</code> makes the same checks.</Empty>)}
      <ul class="list" aria-label="Findings">
        {findings.map(({ severity, check, text, remedy }, i) => (
          <li key={i}>
            <p class="row"><Badge tone={tones[severity]}>{severity}</Badge><strong>{check}</strong></p>
            <p>{sentence(capital(text))}</p>
            <p class="quiet">{remedy.startsWith('multidc ') ? <code>{remedy}</code> : <Prose text={remedy} />}</p>
          </li>
        ))}
      </ul>
      {omitted > 0 && <p class="card-foot"><code>{command}</code> lists {count(omitted)} more.</p>}
      {unchecked.length > 0 && (
        <div id="unchecked" class="card-foot">
          <h3>Not checked</h3>
          <ul>{unchecked.map(({ check, reason }, i) => <li key={i}><strong>{check}</strong>: {reason}</li>)}</ul>
        </div>
      )}
    </>
  );
}

export function Doctor() {
  const [turn, setTurn] = useState(0);
  const isPolled = (overview.value?.shards ?? Infinity) <= mostPolledShards;
  const isAsked = isPolled || turn > 0;
  const everyMs = state.value === 'safe' || overview.value?.isAsBuilt ? 30_000 : 5_000;
  const answer = useAnswer<DoctorAnswer>(isAsked ? 'api/doctor' : null, { everyMs: isPolled ? everyMs : undefined, turn });
  const isOld = answer.failure !== undefined || isStale.value;
  const tools = <button type="button" onClick={() => setTurn(turn + 1)}><Stethoscope />Check now</button>;
  return (
    <Card id="doctor" title="Doctor" note={answer.value?.at ? `Checked at ${time(answer.value.at)}` : undefined} tools={tools}>
      {isAsked
        ? <Answered answer={answer}>{doctor => <Findings doctor={doctor} isOld={isOld} />}</Answered>
        : <Empty title="Not checked" Icon={Stethoscope}>The doctor asks every replica. In a large system it runs only on request.</Empty>}
    </Card>
  );
}
