import { CloudOff } from 'lucide-preact';
import { capital, sentence } from '../format';
import { isLocal, outage } from '../state/outage';

/** The one message of a screen whose data cannot be read. Its cards only say that they are old. */
export function OutageBanner() {
  if (!outage.value) return null;
  const { kind, message, mayAskLocal } = outage.value.failure;
  return (
    <section id="outage" class="card banner" aria-label="Outage" data-problem={kind}>
      <CloudOff />
      <div>
        <p role="alert">
          <strong>{kind === 'noMajority' ? 'No majority of the replicas answers.' : sentence(capital(message))}</strong>
        </p>
        <p class="quiet">Whatever cannot be read is shown as last known. This page retries automatically.</p>
        {kind === 'noMajority' && <details><summary>Details</summary><p>{sentence(capital(message))}</p></details>}
        {mayAskLocal && (
          <p class="row"><button type="button" onClick={() => { isLocal.value = true; }}>Show this datacenter's copy</button></p>
        )}
      </div>
    </section>
  );
}
