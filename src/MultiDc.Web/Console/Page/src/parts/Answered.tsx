import { Ban, CloudOff, History, Inbox, Lock, type LucideIcon } from 'lucide-preact';
import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Failure } from '../api/request';
import { capital, sentence } from '../format';
import { isLocal } from '../state/outage';
import type { Answer } from '../state/useAnswer';
import { LiveBadge, type Tone } from './Badge';
import { Prose } from './Prose';

const refusals: Record<Failure['kind'], [string, LucideIcon]> = {
  denied: ['Not allowed', Lock],
  invalid: ['Not a valid request', Ban],
  unknownKeyspace: ['No such keyspace', Ban],
  absent: ['Not found', Ban],
  noScan: ['Not supported by this keyspace', Ban],
  noMajority: ['No majority', CloudOff],
  restoring: ['Being restored', History],
  busy: ['Not available now', CloudOff],
  unreachable: ['No answer', CloudOff],
};

/** True within an answer that is being replaced, such as a page after a press on Next. */
export const IsReplaced = createContext(false);

const HasFailed = createContext(false);

/** A judgement within an answer. If that is old, or one datacenter's copy, the badge keeps its text but gives no verdict. */
export function AnswerBadge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <LiveBadge tone={useContext(HasFailed) || isLocal.value ? 'unknown' : tone}>{children}</LiveBadge>;
}

export function Empty({ title, Icon = Inbox, children }: { title: string; Icon?: LucideIcon; children?: ComponentChildren }) {
  // Its text would be about the new question.
  if (useContext(IsReplaced)) return <Loading />;
  return <div class="empty"><Icon /><strong>{title}</strong>{children && <div>{children}</div>}</div>;
}

export function Loading() {
  return <div class="loading" aria-busy="true"><span class="unseen">Loading</span><i /><i /><i /></div>;
}

export function Refusal({ failure }: { failure: Failure }) {
  const [title, Icon] = refusals[failure.kind];
  return (
    <div data-problem={failure.kind} role="status">
      <Empty title={title} Icon={Icon}><p><Prose text={sentence(capital(failure.message))} /></p></Empty>
    </div>
  );
}

export function OldNote({ children }: { children: ComponentChildren }) {
  return <p class="old-note" role="status"><History /><span>{children}</span></p>;
}

export function LastKnown() {
  return <p class="old-note"><History /><span>As last known</span></p>;
}

interface Props<T> { answer: Answer<T>; children: (value: T) => ComponentChildren }

/**
 * Shows an answer, or that it loads, was refused, or is old. The previous answer stays until the next one arrives, because the page would
 * otherwise shrink, and lose its position and its focus.
 */
export function Answered<T>({ answer: { value, failure, isInOutage, earlier }, children }: Props<T>) {
  const shown = value ?? earlier;
  if (shown === undefined) {
    if (!failure) return <Loading />;
    return isInOutage ? <Empty title="Not available now" Icon={CloudOff} /> : <Refusal failure={failure} />;
  }

  return (
    <IsReplaced.Provider value={value === undefined}>
      {failure && (isInOutage ? <LastKnown /> : <OldNote>As last known: {sentence(failure.message)}</OldNote>)}
      {value === undefined && <span class="unseen replaced" aria-busy="true">Loading</span>}
      <HasFailed.Provider value={failure !== undefined}>{children(shown)}</HasFailed.Provider>
    </IsReplaced.Provider>
  );
}
