import { expect, test } from 'vitest';
import type { Downtime, Incident } from '../../api/history';
import { choose } from './choose';

const incident = (datacenter: string, lastHeard: number, back: number | null): Incident => ({
  title: '', datacenter, silo: null, lastHeard, elected: null, firstCommit: null, back, caughtUp: null, shardsElected: 0, cause: null,
  timeline: [],
});
const downtime = (from: number, to: number | null): Downtime => ({ from, to, shardsDown: 14, shards: 14, seenFrom: [], timeline: [] });

const [hiccup, fatal] = [incident('dc1', 110_000, 112_000), incident('dc2', 20_000, 95_000)];
const [short, long] = [downtime(110_000, 113_000), downtime(20_000, 100_000)];
const all = { incidents: [hiccup, fatal, incident('dc3', 1_000, null)], downtimes: [short, long] };

test('the screen opens on the time without service, not on a later hiccup', () => {
  expect(choose(all, ['incident'])).toBe(long);
});

test('what began later and lasts comes first', () => {
  const [lost, down] = [incident('dc2', 200_000, null), downtime(200_000, null)];
  expect(choose({ ...all, incidents: [lost] }, ['incident'])).toBe(lost);
  expect(choose({ incidents: [lost], downtimes: [down, long] }, ['incident'])).toBe(down);
});

test('an old downtime does not hide a new incident', () => {
  const nextDay = incident('dc2', 90_000_000, 90_010_000);
  expect(choose({ ...all, incidents: [nextDay] }, ['incident'])).toBe(nextDay);
});

test('an address names either kind', () => {
  expect(choose(all, ['incident', '20400', 'dc2'])).toBe(fatal);
  expect(choose(all, ['incident', 'down', '110400'])).toBe(short);
});

test('the address of an outage that was merged opens the whole incident', () => {
  const merged = { ...incident('dc3', 10_000, 99_000), recurrences: [95_000] };
  expect(choose({ incidents: [hiccup, merged] }, ['incident', '95100', 'dc3'])).toBe(merged);
});

test('an answer may have no downtimes', () => {
  expect(choose({ incidents: [hiccup, fatal] }, ['incident'])).toBe(hiccup);
});
