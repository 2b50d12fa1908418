import { Ban, CloudOff, History, Inbox, Lock, type LucideIcon } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { Failure } from '../api/request';
import { capital, sentence } from '../format';
import type { Answer } from '../state/useAnswer';
import { Prose } from './Prose';

const refusals: Record<Failure['kind'], [string, LucideIcon]> = {
  denied: ['Not allowed', Lock],
  invalid: ['Not a valid request', Ban],
  unknownKeyspace: ['No such keyspace', Ban],
  absent: ['Not found', Ban],
  noScan: ['Not supported by this keyspace', Ban],
  noMajority: ['No majority', CloudOff],
  busy: ['Not available now', CloudOff],
  unreachable: ['No answer', CloudOff],
};

export function Empty({ title, Icon = Inbox, children }: { title: string; Icon?: LucideIcon; children?: ComponentChildren }) {
  return <div class="empty"><Icon /><strong>{title}</strong>{children && <div>{children}</div>}</div>;
}

export function Loading() {
  return <div class="loading" aria-busy="true"><span class="unseen">Loading</span><i /><i /><i /></div>;
}

interface RefusalProps { failure: Failure; onLocal?: (() => void) | undefined }

function LocalButton({ failure, onLocal }: RefusalProps) {
  return failure.mayAskLocal && onLocal ? <button type="button" onClick={onLocal}>Show this datacenter's copy</button> : null;
}

export function Refusal({ failure, onLocal }: RefusalProps) {
  const [title, Icon] = refusals[failure.kind];
  return (
    <div data-problem={failure.kind} role="status">
      <Empty title={title} Icon={Icon}>
        <p><Prose text={sentence(capital(failure.message))} /></p>
        <LocalButton failure={failure} onLocal={onLocal} />
      </Empty>
    </div>
  );
}

export function OldNote({ children }: { children: ComponentChildren }) {
  return <p class="old-note" role="status"><History /><span>{children}</span></p>;
}

interface Props<T> { answer: Answer<T>; onLocal?: (() => void) | undefined; children: (value: T) => ComponentChildren }

/** Shows an answer, or that it loads, was refused, or is old. */
export function Answered<T>({ answer: { value, failure }, onLocal, children }: Props<T>) {
  if (value === undefined) return failure ? <Refusal failure={failure} onLocal={onLocal} /> : <Loading />;
  return (
    <>
      {failure && <OldNote>As last known: {sentence(failure.message)} <LocalButton failure={failure} onLocal={onLocal} /></OldNote>}
      {children(value)}
    </>
  );
}
