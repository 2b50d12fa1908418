import type { Datacenter } from '../../api/history';

export interface Node { datacenter: Datacenter; x: number; y: number }

export interface Link { a: Node; b: Node; isUp: boolean; roundTrip: number | null; trouble: string | null; labelX: number; labelY: number }

/** Puts the datacenters on an ellipse, and stretches them to fill the box but for a margin. */
export function placeNodes(datacenters: Datacenter[], width: number, height: number, marginX: number, marginY: number): Node[] {
  const { length } = datacenters;
  const angles = datacenters.map((_, i) => (2 * Math.PI * (i - (length % 2 ? 0 : 0.5))) / length);
  const stretch = (values: number[], room: number, margin: number) => {
    const [least, most] = [Math.min(...values), Math.max(...values)];
    return values.map(value => (most - least < 1e-6 ? room / 2 : margin + ((value - least) / (most - least)) * (room - 2 * margin)));
  };
  const [xs, ys] = [stretch(angles.map(Math.sin), width, marginX), stretch(angles.map(angle => -Math.cos(angle)), height, marginY)];
  return datacenters.map((datacenter, i) => ({ datacenter, x: xs[i] ?? 0, y: ys[i] ?? 0 }));
}

/** One link for each pair. It is up if both answer, and neither says that it has lost the other. */
export function joinNodes(nodes: Node[]): Link[] {
  return nodes.flatMap((a, i) => nodes.slice(i + 1).map((b, gap) => {
    const ways = [
      ...a.datacenter.links.filter(link => link.to === b.datacenter.name),
      ...b.datacenter.links.filter(link => link.to === a.datacenter.name),
    ];
    const trips = ways.flatMap(way => way.roundTrip ?? []);

    // Links between opposite nodes cross in the middle, where their labels would cover each other.
    const along = nodes.length > 2 && 2 * (gap + 1) === nodes.length ? 0.36 : 0.5;
    return {
      a, b,
      isUp: a.datacenter.answers && b.datacenter.answers && ways.every(way => way.isUp),
      roundTrip: trips.length ? trips.reduce((sum, trip) => sum + trip) / trips.length : null,
      trouble: ways.find(way => way.trouble)?.trouble ?? null,
      labelX: a.x + along * (b.x - a.x),
      labelY: a.y + along * (b.y - a.y),
    };
  }));
}
