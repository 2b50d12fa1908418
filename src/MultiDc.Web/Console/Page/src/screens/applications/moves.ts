import type { Grain } from '../../api/applications';

/** Where this page last saw a grain run, and the move that brought it there. */
export interface Trail { cluster: string; move?: { from: string; at: number } }

export type Trails = ReadonlyMap<string, Trail>;

const mostTrails = 100;

/** During a failover a grain has no owner, or is not listed at all, so its trail must outlast such answers. */
export function follow(trails: Trails, grains: Grain[], at: number): Trails {
  const next = new Map(trails);
  for (const { id, owner } of grains) {
    if (owner === null) continue;
    const before = next.get(id) ?? { cluster: owner.cluster };
    next.delete(id);
    next.set(id, before.cluster === owner.cluster ? before : { cluster: owner.cluster, move: { from: before.cluster, at } });
  }

  return new Map([...next].slice(-mostTrails));
}
