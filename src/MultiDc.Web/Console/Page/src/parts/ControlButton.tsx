import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { pause } from '../api/request';
import { control } from '../state/playground';

// Longer than a double click.
const restMs = 600;

interface Props {
  action: string;
  class: string;
  children: ComponentChildren;
  'aria-label'?: string;
  'data-process'?: string;
  'data-state'?: string;
}

/** A control of the playground. It turns into its opposite when it is pressed, so it ignores the second half of a double click. */
export function ControlButton({ action, children, ...attributes }: Props) {
  const [isResting, setResting] = useState(false);
  const press = () => {
    if (isResting) return;
    setResting(true);
    void control(action).then(() => pause(restMs)).then(() => setResting(false));
  };
  return <button type="button" {...attributes} aria-disabled={isResting} onClick={press}>{children}</button>;
}
