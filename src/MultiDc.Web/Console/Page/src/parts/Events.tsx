import { CircleCheck, CircleDot, CirclePause, Crown, PenLine, Plug, Power, Unplug } from 'lucide-preact';
import type { HistoryEvent } from '../api/history';
import { capital, day, duration, exactTime, time } from '../format';
import { siloTime } from '../state/live';

export const eventIcons = {
  lastHeard: Unplug, elected: Crown, firstCommit: PenLine, back: Plug, caughtUp: CircleCheck,
  stoodStill: CirclePause, started: Power, change: CircleDot,
};

/** With `since`, times are exact and tell how long after it they are. */
export function Events({ events, since }: { events: HistoryEvent[]; since?: number }) {
  const today = day(siloTime.value);

  // Incidents that overlap can share a step.
  const distinct = new Map(events.map(event => [`${event.at} ${event.text}`, event]));
  return (
    <ol class="events">
      {[...distinct.values()].map(({ at, kind, text, isLoss }) => {
        const Icon = kind in eventIcons ? eventIcons[kind] : CircleDot;
        const tone = isLoss ? 'bad' : kind === 'back' || kind === 'caughtUp' ? 'good' : 'unknown';
        return (
          <li key={`${at} ${text}`} data-kind={kind} data-at={at}>
            <time dateTime={new Date(at).toISOString()}>
              {since === undefined ? time(at) : exactTime(at)}
              {day(at) !== today && <small>{day(at)}</small>}
            </time>
            <span class="event-icon" data-tone={tone}><Icon /></span>
            <span>{capital(text)}</span>
            {since !== undefined && at > since && <span class="offset">+{duration(at - since)}</span>}
          </li>
        );
      })}
    </ol>
  );
}
