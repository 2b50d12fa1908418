import { Boxes, CloudOff, RotateCw } from 'lucide-preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Application, FoundApplications } from '../../api/applications';
import { Answered, Empty, OldNote } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import { useLocalCopy } from '../../parts/LocalCopy';
import { addressOfApplication, idOf, useApplications, useStatus } from '../../state/applications';
import { amend, route, visit } from '../../state/route';
import { Lists } from '../data/Streams';
import { Clusters } from './Clusters';
import { GrainLookup } from './GrainLookup';
import { Indexes } from './Indexes';
import { type OpenedGrain, StateDialog } from './StateDialog';
import { StoredGrains } from './StoredGrains';
import { Warnings } from './Warnings';

function Details({ application, turn }: { application: Application; turn: number }) {
  const { name, keyspace } = application;
  const copy = useLocalCopy();
  const [opened, setOpened] = useState<OpenedGrain>();
  const answer = useStatus([application], copy.local);
  const status = (answer.value ?? answer.earlier)?.applications[0];
  const isOld = answer.failure !== undefined || answer.value === undefined || copy.local;
  return (
    <>
      {copy.note}
      <Card title="Clusters" note={status?.mode && `Global grains are ${status.mode}`}>
        <Answered answer={answer}>
          {() => <Clusters clusters={status?.clusters ?? []} isOld={isOld} />}
        </Answered>
      </Card>
      {status && (
        <>
          {status.mode !== null && <GrainLookup application={application} copy={copy} onOpen={setOpened} />}
          <Warnings warnings={status.warnings} isOld={isOld} />
          {status.hasStreams && <Lists request={{ keyspace, application: name, local: copy.local }} turn={turn} />}
          <Indexes application={application} copy={copy} />
          <StoredGrains application={application} copy={copy} turn={turn} onOpen={setOpened} />
        </>
      )}
      {opened && <StateDialog application={application} grain={opened} copy={copy} onClose={() => setOpened(undefined)} />}
    </>
  );
}

function NoApplications({ found: { canShow, unsearched }, named }: { found: FoundApplications; named: string | undefined }) {
  if (!canShow) {
    return <Empty title="Not available in an application's own console" Icon={Boxes}>Use <code>multidc grains list</code>.</Empty>;
  }

  if (unsearched.length > 0) return <Empty title="Not available now" Icon={CloudOff} />;
  return (
    <Empty title={named === undefined ? 'No applications' : `Application ${named} was not found`} Icon={Boxes}>
      An Orleans application appears here when its first silo calls <code>UseMultiDcApplication()</code>, if you may read its keys.
    </Empty>
  );
}

/** While a keyspace cannot be read, the search misses its applications. They stay on the screen, which then shows them as last known. */
function useKnownApplications({ applications, unsearched }: FoundApplications) {
  const known = useRef(applications);
  const missed = unsearched.length > 0 ? known.current.filter(old => !applications.some(one => idOf(one) === idOf(old))) : [];
  return known.current = [...applications, ...missed];
}

function Found({ found, turn, onRefresh }: { found: FoundApplications; turn: number; onRefresh: () => void }) {
  const { unsearched, canShow } = found;
  const applications = useKnownApplications(found);
  const [screen, named, keyspace] = route.value;
  const chosen = applications.find(one => (named ?? one.name) === one.name && (keyspace ?? one.keyspace) === one.keyspace);

  // Another application may come first after a reload.
  useLayoutEffect(() => {
    if (chosen && screen === 'applications' && keyspace === undefined) amend(addressOfApplication(chosen));
  }, [chosen, keyspace]);
  const choose = (id: string) => {
    const next = applications.find(one => idOf(one) === id);
    if (next) visit(addressOfApplication(next));
  };
  const labelOf = ({ name, keyspace }: Application) =>
    (applications.filter(other => other.name === name).length > 1 ? `${name} in ${keyspace}` : name);
  return (
    <>
      <div class="row toolbar">
        {applications.length > 0 && (
          <>
            <label for="application">Application</label>
            <select id="application" value={chosen ? idOf(chosen) : ''} onChange={event => choose(event.currentTarget.value)}>
              {!chosen && <option value="" disabled>Choose one</option>}
              {applications.map(one => <option key={idOf(one)} value={idOf(one)}>{labelOf(one)}</option>)}
            </select>
            {chosen && <span class="quiet">in {[chosen.keyspace, ...chosen.membershipKeyspaces].join(' and ')}</span>}
          </>
        )}
        {canShow && <button type="button" class="end" onClick={onRefresh}><RotateCw />Refresh</button>}
      </div>
      {unsearched.length > 0 && (
        <OldNote>Applications may be missing, because these keyspaces cannot be read: {unsearched.join(', ')}.</OldNote>
      )}
      {chosen
        ? <Details key={idOf(chosen)} application={chosen} turn={turn} />
        : <div class="card"><NoApplications found={found} named={named} /></div>}
    </>
  );
}

export function ApplicationsScreen() {
  const [turn, setTurn] = useState(0);
  const answer = useApplications(true, turn);
  return <Answered answer={answer}>{found => <Found found={found} turn={turn} onRefresh={() => setTurn(turn + 1)} />}</Answered>;
}
