import { useEffect } from 'preact/hooks';
import { Failure } from '../api/request';
import { Loading, Refusal } from '../parts/Answered';
import { isStale } from '../state/live';
import { me, meFailure } from '../state/me';
import { OutageBanner } from './OutageBanner';
import { PlaygroundBar } from './PlaygroundBar';
import { screen } from './screens';
import { Sidebar } from './Sidebar';
import { StaleBanner } from './StaleBanner';

function Content() {
  const { needs, View } = screen.value;
  if (!me.value) return meFailure.value ? <Refusal failure={meFailure.value} /> : <Loading />;
  if (me.value.screens.includes(needs)) return <View />;
  const why = needs === 'system' ? 'this screen is for administrators' : me.value.dataRefusal ?? 'you may not read this';
  return <div class="card"><Refusal failure={new Failure(why, 'denied')} /></div>;
}

export function Frame() {
  const { id, name, needs } = screen.value;
  useEffect(() => { scrollTo(0, 0); }, [id]);
  return (
    <>
      <Sidebar />
      <main data-screen={id}>
        <h1 class={id === 'overview' ? 'unseen' : undefined}>{name}</h1>
        <PlaygroundBar />
        <StaleBanner />
        {needs !== 'system' && !isStale.value && <OutageBanner />}
        <div class={isStale.value ? 'screen stale' : 'screen'}><Content /></div>
      </main>
    </>
  );
}
