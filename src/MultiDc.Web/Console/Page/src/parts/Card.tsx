import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

interface Props { title: ComponentChildren; note?: ComponentChildren; tools?: ComponentChildren; id?: string; children: ComponentChildren }

export function Card({ title, note, tools, id, children }: Props) {
  const heading = useId();
  return (
    <section class="card" id={id} aria-labelledby={heading}>
      <div class="card-head">
        <h2 id={heading}>{title}</h2>
        {note && <p class="quiet">{note}</p>}
        {tools && <div class="tools">{tools}</div>}
      </div>
      {children}
    </section>
  );
}

/** Named figures, side by side. */
export function Facts({ of, class: kind = 'facts' }: { of: [name: string, value: ComponentChildren][]; class?: string }) {
  return <dl class={kind}>{of.map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>;
}

/** Whatever can scroll takes the keyboard's focus. */
export function Scrolls({ name, children }: { name: string; children: ComponentChildren }) {
  return <div class="scrolls" role="group" aria-label={name} tabIndex={0}>{children}</div>;
}
