/** A bar for a part from 0 to 1. The text beside it says the same. */
export function Meter({ part, isAlarming }: { part: number; isAlarming?: boolean }) {
  return (
    <span class="meter" data-tone={isAlarming ? 'bad' : undefined} aria-hidden="true">
      <i style={{ width: `${100 * Math.min(1, Math.max(0, part))}%` }} />
    </span>
  );
}
