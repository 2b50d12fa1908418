import { expect, test } from 'vitest';
import type { Grain } from '../../api/applications';
import { follow, type Trails } from './moves';

const grain = (cluster: string | null, id = 'cart/ann'): Grain =>
  ({ id, owner: cluster === null ? null : { cluster, datacenter: null, silo: '' }, writes: 0, tag: `{${id}}`, idIfInteger: null });
const watch = (...answers: Grain[][]) => answers.reduce<Trails>((trails, grains, at) => follow(trails, grains, at), new Map());

test('a failover is a move, although the grain had no owner in between', () => {
  const trails = watch([grain('eu')], [grain(null)], [], [grain('us')], [grain('us')]);
  expect(trails.get('cart/ann')).toEqual({ cluster: 'us', move: { from: 'eu', at: 3 } });
});

test('a grain that is activated again in the same cluster has not moved', () => {
  expect(watch([grain('eu')], [grain(null)], [grain('eu')]).get('cart/ann')).toEqual({ cluster: 'eu' });
});

test('the grains that were seen longest ago are forgotten', () => {
  const trails = watch(...Array.from({ length: 150 }, (_, i) => [grain('eu'), grain('eu', `cart/${i}`)]));
  expect([trails.size, trails.has('cart/ann'), trails.has('cart/0')]).toEqual([100, true, false]);
});
