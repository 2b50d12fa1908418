import { ChevronLeft, ChevronRight } from 'lucide-preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { count } from '../format';
import { IsReplaced } from './Answered';

type Step = (() => void) | false;

function Pager({ text, previous, next }: { text: string; previous: Step; next: Step }) {
  const isLoading = useContext(IsReplaced);
  const row = useRef<HTMLDivElement>(null);

  // Pages differ in length.
  useLayoutEffect(() => {
    if (!isLoading && row.current?.contains(document.activeElement)) row.current.scrollIntoView({ block: 'nearest' });
  }, [isLoading]);
  if (!previous && !next) return null;

  // A disabled button would lose the focus.
  const press = (step: Step) => (step && !isLoading ? { onClick: step } : { 'aria-disabled': true });
  return (
    <div class="pager" ref={row}>
      <span class="quiet">{text}</span>
      <button type="button" {...press(previous)}><ChevronLeft />Previous</button>
      <button type="button" {...press(next)}>Next<ChevronRight /></button>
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

/**
 * For routes that name their next page. Returns what to send as `after`, and the buttons for an answer's `next`. It returns to the first
 * page when `list` changes.
 */
export function usePages(list = '') {
  const [visited, setVisited] = useState({ list, trail: [] as string[] });
  if (visited.list !== list) setVisited({ list, trail: [] });
  const trail = visited.list === list ? visited.trail : [];
  const setTrail = (next: string[]) => setVisited({ list, trail: next });
  const pager = (next: string | null) => (
    <Pager
      text={`Page ${trail.length + 1}`}
      previous={trail.length > 0 && (() => setTrail(trail.slice(0, -1)))}
      next={next !== null && (() => setTrail([...trail, next]))}
    />
  );
  return [trail.at(-1), pager] as const;
}
