import type { ComponentChildren } from 'preact';
import type { Datacenter } from '../../api/history';
import { age, capital, count, plural, rate, sentence, time } from '../../format';
import { DatacenterName, LiveBadge } from '../../parts/Badge';
import { Facts } from '../../parts/Card';
import { Prose } from '../../parts/Prose';
import { SlowBadge } from '../../parts/SlowBadge';
import { overview, siloTime } from '../../state/live';
import { playground } from '../../state/playground';
import { DiskButton } from './DiskButton';

function Troubles({ datacenter: { name, answers, trouble, silos, lostSilos, advice } }: { datacenter: Datacenter }) {
  const isKilled = playground.value?.datacenters.some(one => one.name === name && one.state === 'killed');
  const lost = lostSilos.map(silo => silo.name).join(', ');
  const problems = silos.flatMap(silo => (silo.problem ? [`${silo.name}: ${silo.problem}`] : []));
  const details = [...advice, ...(trouble ? [`The last error: ${trouble}`] : [])];
  return (
    <>
      {answers && lost && <p class="bad">No answer from {lost}.</p>}
      {problems.map(problem => <p key={problem} class="bad">{sentence(problem)}</p>)}
      {details.length > 0 && (
        <details>
          <summary>What to do</summary>
          {isKilled && <p>You killed this datacenter. Press “Restart {name}” above.</p>}
          {details.map(text => <p key={text}><Prose text={sentence(capital(text))} /></p>)}
        </details>
      )}
    </>
  );
}

export function DatacenterRow({ datacenter, children }: { datacenter: Datacenter; children: ComponentChildren }) {
  const { name, answers, isDispensable, leaders, replicas, behind, traffic, lastHeard, lostSilos } = datacenter;
  const needed = overview.value?.isAsBuilt ? 'plain' : 'warn';
  return (
    <article data-datacenter={name} data-answers={String(answers)}>
      <div class="spread">
        <h3><DatacenterName name={name} /></h3>
        <DiskButton name={name} />
        {answers
          ? <LiveBadge tone={isDispensable ? 'good' : needed}>{isDispensable ? 'Safe to stop' : 'Must stay up'}</LiveBadge>
          : <LiveBadge tone="bad">Does not answer</LiveBadge>}
      </div>
      <Facts of={answers
        ? [
          ['Leaders', count(leaders)],
          ['Replicas', count(replicas)],
          ['Lag', plural(behind, 'entry', 'entries')],
          ['Requests/s', rate(traffic.readsPerSecond + traffic.writesPerSecond)],
        ]
        : [
          ['Last heard', lastHeard === null ? 'not known' : time(lastHeard)],
          ['Unreachable for', lastHeard === null ? 'not known' : age(siloTime.value - lastHeard)],
          ['Its silos', lostSilos.map(silo => silo.name).join(', ') || 'not known'],
        ]} />
      {children}
      {datacenter.slowSilos?.map(slow => (
        <p key={slow.silo} class="slow-silo" data-health={slow.state}><SlowBadge slow={slow} /><span>{sentence(slow.text)}</span></p>
      ))}
      <Troubles datacenter={datacenter} />
    </article>
  );
}
