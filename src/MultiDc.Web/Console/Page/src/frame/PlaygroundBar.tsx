import { FlaskConical, Pause, Play, Power, RotateCw } from 'lucide-preact';
import type { PlaygroundDatacenter } from '../api/playground';
import { count, sentence } from '../format';
import { ControlButton } from '../parts/ControlButton';
import { controlFailure, playground, playgroundFailure } from '../state/playground';

const counts = [
  ['acknowledged', 'Acknowledged', 'Writes that the system has confirmed'],
  ['verified', 'Read back', 'Acknowledged writes that a later read has found'],
  ['unconfirmed', 'Unconfirmed', 'Writes that timed out, and may or may not have been applied'],
  ['lost', 'Lost', 'Acknowledged writes that a later read did not find'],
] as const;

function ProcessButton({ name, state }: PlaygroundDatacenter) {
  const isKilled = state === 'killed';
  return (
    <ControlButton
      class={isKilled ? 'process primary' : 'process'} data-process={name} data-state={state}
      action={`datacenters/${encodeURIComponent(name)}/${isKilled ? 'restart' : 'kill'}`}
    >
      {state === 'running' ? <Power /> : <RotateCw class={isKilled ? '' : 'spins'} />}{isKilled ? 'Restart' : 'Kill'} {name}
    </ControlButton>
  );
}

/** It stands on every screen, so that one can kill a datacenter while watching the ring. */
export function PlaygroundBar() {
  if (!playground.value) return null;
  const { datacenters, load } = playground.value;
  const problem = playgroundFailure.value ? 'The playground does not answer. Is it still running?' : controlFailure.value?.message;
  return (
    <section id="playground" aria-labelledby="playground-title">
      <h2 id="playground-title"><FlaskConical />Playground</h2>
      <div class="controls">
        <ControlButton class={load.running ? 'load' : 'load primary'} action={load.running ? 'load/stop' : 'load/start'}>
          {load.running ? <><Pause />Stop load</> : <><Play />Start load</>}
        </ControlButton>
        {datacenters.map(one => <ProcessButton key={one.name} {...one} />)}
      </div>
      <dl>
        {counts.map(([id, name, meaning]) => (
          <div key={id} title={meaning}>
            <dt>{name}</dt>
            <dd data-count={id} data-value={load[id]} class={id !== 'lost' ? '' : load.lost ? 'bad' : 'good'}>{count(load[id])}</dd>
          </div>
        ))}
      </dl>
      {problem && <p class="bad" role="alert">{sentence(problem)}</p>}
    </section>
  );
}
