import { Unplug } from 'lucide-preact';
import { age, capital, sentence, siloName, time } from '../format';
import { ConsoleLink } from '../parts/ConsoleLink';
import { isStale, overview, silenceMs, siloTime, streamFailure } from '../state/live';
import { playground } from '../state/playground';

const mostLinks = 12;

/** Says that the data are old, and leads to the consoles of other silos. */
export function StaleBanner() {
  if (!isStale.value) return null;
  const [seen, failure] = [overview.value, streamFailure.value];

  // The playground chooses a silo by itself. Elsewhere, those of other datacenters are the likeliest to live.
  const rank = (one: { answers: boolean; datacenter: string }) => (one.answers ? 0 : 2) + (one.datacenter === seen?.seenFrom ? 1 : 0);
  const others = (playground.value ? [] : seen?.consoles ?? [])
    .filter(one => !location.href.startsWith(one.url)).sort((a, b) => rank(a) - rank(b)).slice(0, mostLinks);
  return (
    <section id="stale" class="card banner" aria-label="Connection">
      <Unplug />
      <div>
        <p role="alert"><strong>{sentence(capital(failure?.message ?? 'the silo does not answer'))}</strong></p>
        <p class="quiet">
          {seen && `What you see is from ${time(siloTime.value)}, ${age(silenceMs.value)} ago. `}This page reconnects automatically.
        </p>
        {others.length > 0 && (
          <p class="row">
            Other consoles:
            {others.map(({ url, datacenter, silo }) =>
              <ConsoleLink key={url} url={url} class="button">{siloName(datacenter, silo)}</ConsoleLink>)}
          </p>
        )}
      </div>
    </section>
  );
}
