import { ChevronLeft, ChevronRight } from 'lucide-preact';
import { useEffect, useState } from 'preact/hooks';
import { count } from '../format';

function Pager({ text, previous, next }: { text: string; previous: (() => void) | false; next: (() => void) | false }) {
  if (!previous && !next) return null;
  return (
    <div class="pager">
      <span class="quiet">{text}</span>
      <button type="button" disabled={!previous} onClick={previous || undefined}><ChevronLeft />Previous</button>
      <button type="button" disabled={!next} onClick={next || undefined}>Next<ChevronRight /></button>
    </div>
  );
}

interface SkipProps { skip: number; pageSize: number; total: number; onSkip: (skip: number) => void }

/** For routes that count their rows. */
export function SkipPager({ skip, pageSize, total, onSkip }: SkipProps) {
  // The list has become shorter.
  useEffect(() => { if (skip > 0 && skip >= total) onSkip(0); }, [skip, total]);
  return (
    <Pager
      text={`${count(skip + 1)} to ${count(Math.min(total, skip + pageSize))} of ${count(total)}`}
      previous={skip > 0 && (() => onSkip(Math.max(0, skip - pageSize)))}
      next={skip + pageSize < total && (() => onSkip(skip + pageSize))}
    />
  );
}

/** For routes that name their next page. Returns what to send as `after`, and the buttons for an answer's `next`. */
export function usePages() {
  const [trail, setTrail] = useState<string[]>([]);
  const pager = (next: string | null) => (
    <Pager
      text={`Page ${trail.length + 1}`}
      previous={trail.length > 0 && (() => setTrail(trail.slice(0, -1)))}
      next={next !== null && (() => setTrail([...trail, next]))}
    />
  );
  return [trail.at(-1), pager] as const;
}
