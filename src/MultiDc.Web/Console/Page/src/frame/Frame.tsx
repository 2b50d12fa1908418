import { useSignalEffect } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { Failure } from '../api/request';
import { Loading, Refusal } from '../parts/Answered';
import { looks } from '../parts/Badge';
import { isStale, overview, state } from '../state/live';
import { me, meFailure, seesSystem } from '../state/me';
import { PlaygroundBar } from './PlaygroundBar';
import { screen } from './screens';
import { Sidebar } from './Sidebar';
import { StaleBanner } from './StaleBanner';

/** The tab's title and icon show the state, for those who keep the console in the background. */
function showInTab() {
  const look = looks[state.value];
  const hasState = seesSystem.value && (overview.value !== undefined || isStale.value);
  document.documentElement.dataset.state = state.value;
  document.title = [hasState && look.name, screen.value.name, overview.value?.system, 'MultiDc'].filter(Boolean).join(' · ');
  const [link, icon] = [document.querySelector('link[rel=icon]'), hasState ? look.file : 'icon.svg'];
  if (link?.getAttribute('href') !== icon) link?.setAttribute('href', icon);
}

function Content() {
  const { needs, View } = screen.value;
  if (!me.value) return meFailure.value ? <Refusal failure={meFailure.value} /> : <Loading />;
  if (me.value.screens.includes(needs)) return <View />;
  const why = needs === 'system' ? 'this screen is for administrators' : me.value.dataRefusal ?? 'you may not read this';
  return <div class="card"><Refusal failure={new Failure(why, 'denied')} /></div>;
}

export function Frame() {
  const { id, name } = screen.value;
  useSignalEffect(showInTab);
  useEffect(() => { scrollTo(0, 0); }, [id]);
  return (
    <>
      <Sidebar />
      <main data-screen={id}>
        <h1 class={id === 'overview' ? 'unseen' : undefined}>{name}</h1>
        <PlaygroundBar />
        <StaleBanner />
        <div class={isStale.value ? 'screen stale' : 'screen'}><Content /></div>
      </main>
    </>
  );
}
