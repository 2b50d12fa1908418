import { effect } from '@preact/signals';
import { looks } from '../parts/Badge';
import { isStale, overview, state } from '../state/live';
import { seesSystem } from '../state/me';
import { screen } from './screens';

function showInTab() {
  const look = looks[state.value];
  const hasState = seesSystem.value && (overview.value !== undefined || isStale.value);
  document.documentElement.dataset.state = state.value;
  document.title = [hasState && look.name, screen.value.name, overview.value?.system, 'MultiDc'].filter(Boolean).join(' · ');
  const [link, icon] = [document.querySelector('link[rel=icon]'), hasState ? look.file : 'icon.svg'];
  if (link?.getAttribute('href') !== icon) link?.setAttribute('href', icon);
}

/** The tab's title and icon show the state, for those who keep the console in the background. */
export function followInTab() {
  // This icon is needed when the silo is gone, so the browser's cache must have it before.
  new Image().src = looks.unknown.file;
  effect(showInTab);
}
