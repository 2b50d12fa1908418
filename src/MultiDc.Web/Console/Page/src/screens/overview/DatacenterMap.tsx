import type { Datacenter } from '../../api/history';
import { brief, duration, plural } from '../../format';
import { hueOf } from '../../state/live';
import { addressOf } from '../../state/route';
import { useWidth } from '../../state/useWidth';
import { joinNodes, type Link, type Node, placeNodes } from './mapLayout';

const mostSilos = 6;

const describe = ({ a, b, isUp, roundTrip, trouble }: Link) =>
  `${a.datacenter.name} and ${b.datacenter.name}: ${isUp ? `round trip ${duration(roundTrip)}` : trouble ?? 'lost'}`;

function Wire({ link: { a, b, isUp } }: { link: Link }) {
  // Writes flow from a datacenter that leads to the others.
  const flows = isUp ? [[a, b], [b, a]] as const : [];
  return (
    <>
      <path class={isUp ? 'wire' : 'wire lost'} d={`M${a.x} ${a.y}L${b.x} ${b.y}`} />
      {flows.filter(([from]) => from.datacenter.traffic.writesPerSecond >= 1).map(([from, to]) => (
        <path key={from.datacenter.name} class="flow" data-hue={hueOf(from.datacenter.name)} d={`M${from.x} ${from.y}L${to.x} ${to.y}`} />
      ))}
    </>
  );
}

function Label({ link }: { link: Link }) {
  return (
    <g class={link.isUp ? 'trip' : 'trip lost'} transform={`translate(${link.labelX} ${link.labelY})`}>
      <title>{describe(link)}</title>
      <rect x="-27" y="-11" width="54" height="22" rx="11" />
      <text y="4">{link.isUp ? duration(link.roundTrip) : 'lost'}</text>
    </g>
  );
}

/** A disc with a square for each silo. The arc around it is its share of all leaders. */
function Disc({ node: { datacenter, x, y }, radius, allLeaders }: { node: Node; radius: number; allLeaders: number }) {
  const { name, answers, leaders } = datacenter;
  const silos = [
    ...datacenter.lostSilos.map(silo => ({ name: silo.name, look: 'lost', text: 'does not answer' })),
    ...datacenter.silos.map(({ name, problem, leaders }) =>
      ({ name, look: problem ? 'lost' : '', text: problem ?? plural(leaders, 'leader') })),
  ];

  // A long name gets smaller letters first, and is cut only then.
  const room = 2 * radius - 20;
  const fontSize = Math.max(10.5, Math.min(15, room / (0.56 * name.length)));
  const letters = Math.floor(room / (0.53 * fontSize));
  return (
    <g class={answers ? 'disc' : 'disc lost'} data-hue={hueOf(name)} transform={`translate(${x} ${y})`}>
      <title>{name}</title>
      <circle class="halo" r={radius + 9} />
      <circle class="face" r={radius} />
      <circle
        class="share" r={radius} pathLength={100} transform="rotate(-90)"
        stroke-dasharray={`${(100 * leaders) / Math.max(1, allLeaders)} 100`}
      />
      <text class="name" y="-8" font-size={fontSize}>{name.length > letters ? `${name.slice(0, letters - 1)}…` : name}</text>
      <text y="9">{!answers ? 'no answer' : leaders < 1000 ? plural(leaders, 'leader') : `${brief(leaders)} leaders`}</text>
      {silos.length > mostSilos ? <text y="25">{plural(silos.length, 'silo')}</text> : silos.map((silo, i) => (
        <g key={silo.name} class={`silo ${silo.look}`} transform={`translate(${(i - (silos.length - 1) / 2) * 10} 22)`}>
          <title>{`${silo.name}: ${silo.text}`}</title>
          {silo.look ? <path d="m-3-3 6 6m0-6-6 6" /> : <rect x="-3.5" y="-3.5" width="7" height="7" rx="1.5" />}
        </g>
      ))}
    </g>
  );
}

export function DatacenterMap({ datacenters }: { datacenters: Datacenter[] }) {
  const [box, width] = useWidth();
  const isCrowded = datacenters.length > 3;
  const isNarrow = width < 420;
  const height = isCrowded ? 420 : datacenters.length === 3 ? 300 : 170;
  const radius = isNarrow ? 43 : 50;
  const nodes = placeNodes(datacenters, width, height, Math.max(radius + 14, (width - (isCrowded ? 520 : 375)) / 2), radius + 12);
  const links = joinNodes(nodes);
  const isLabelled = nodes.length <= (isNarrow ? 4 : 6);
  const allLeaders = datacenters.reduce((sum, one) => sum + one.leaders, 0);
  return (
    <div class="map">
      <div ref={box}>
        <svg width="100%" height={height} role="img" aria-label={['The datacenters and their links', ...links.map(describe)].join('. ')}>
          {width > 0 && (
            <>
              {links.map((link, i) => <Wire key={i} link={link} />)}
              {nodes.map(node => <Disc key={node.datacenter.name} node={node} radius={radius} allLeaders={allLeaders} />)}
              {isLabelled && links.map((link, i) => <Label key={i} link={link} />)}
            </>
          )}
        </svg>
      </div>
      <p class="key">
        <span><i class="key-share" />Share of leaders</span><span><i class="key-silo" />Silo</span>
        {isLabelled ? <span><i class="key-trip" />Round trip</span> : <a href={addressOf('silos')}>Round trips</a>}
      </p>
    </div>
  );
}
