import { Boxes, RotateCw } from 'lucide-preact';
import { useState } from 'preact/hooks';
import type { Application, FoundApplications } from '../../api/applications';
import { Answered, Empty, OldNote } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import { useLocalCopy } from '../../parts/LocalCopy';
import { chosenApplication, idOf, useApplications, useStatus } from '../../state/applications';
import { Lists } from '../data/Streams';
import { Clusters } from './Clusters';
import { GrainLookup } from './GrainLookup';
import { Indexes } from './Indexes';
import { StoredGrains } from './StoredGrains';
import { Warnings } from './Warnings';

function Details({ application, turn }: { application: Application; turn: number }) {
  const { name, keyspace } = application;
  const copy = useLocalCopy();
  const answer = useStatus([application], copy.local);
  const status = answer.value?.applications[0];
  return (
    <>
      {copy.note}
      <Card title="Clusters" note={status?.mode && `Global grains are ${status.mode}`}>
        <Answered answer={answer} onLocal={copy.choose}>
          {() => <Clusters clusters={status?.clusters ?? []} isOld={answer.failure !== undefined || copy.local} />}
        </Answered>
      </Card>
      {status && (
        <>
          {status.mode !== null && <GrainLookup application={application} copy={copy} />}
          <Warnings warnings={status.warnings} />
          {status.hasStreams && <Lists request={{ keyspace, application: name, local: copy.local }} turn={turn} copy={copy} />}
          <Indexes application={application} copy={copy} />
          <StoredGrains application={application} copy={copy} turn={turn} />
        </>
      )}
    </>
  );
}

function NoApplications({ canShow }: { canShow: boolean }) {
  if (!canShow) {
    return <Empty title="Not available in an application's own console" Icon={Boxes}>Use <code>multidc grains list</code>.</Empty>;
  }

  return (
    <Empty title="No applications" Icon={Boxes}>
      An Orleans application appears here when its first silo calls <code>UseMultiDcApplication()</code>, if you may read its keys.
    </Empty>
  );
}

function Found({ found, turn, onRefresh }: { found: FoundApplications; turn: number; onRefresh: () => void }) {
  const { applications, unsearched, canShow } = found;
  const chosen = applications.find(one => idOf(one) === chosenApplication.value) ?? applications[0];
  const labelOf = ({ name, keyspace }: Application) =>
    (applications.filter(other => other.name === name).length > 1 ? `${name} in ${keyspace}` : name);
  return (
    <>
      <div class="row toolbar">
        {chosen && (
          <>
            <label for="application">Application</label>
            <select id="application" value={idOf(chosen)} onChange={event => { chosenApplication.value = event.currentTarget.value; }}>
              {applications.map(one => <option key={idOf(one)} value={idOf(one)}>{labelOf(one)}</option>)}
            </select>
            <span class="quiet">in {[chosen.keyspace, ...chosen.membershipKeyspaces].join(' and ')}</span>
          </>
        )}
        {canShow && <button type="button" class="end" onClick={onRefresh}><RotateCw />Refresh</button>}
      </div>
      {unsearched.length > 0 && (
        <OldNote>Applications may be missing, because these keyspaces do not answer: {unsearched.join(', ')}.</OldNote>
      )}
      {chosen
        ? <Details key={idOf(chosen)} application={chosen} turn={turn} />
        : <div class="card"><NoApplications canShow={canShow} /></div>}
    </>
  );
}

export function ApplicationsScreen() {
  const [turn, setTurn] = useState(0);
  const answer = useApplications(true, turn);
  return <Answered answer={answer}>{found => <Found found={found} turn={turn} onRefresh={() => setTurn(turn + 1)} />}</Answered>;
}
