// The console of MultiDc. What silos and users have named comes in as text and is only ever set as text.

const oldAfter = 4_000; // a silo reports each second, and waits 1.5 s for those that are silent
const reopenAfter = 10_000;
const points = 300;

const byId = id => document.getElementById(id);
const number = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });

function make(name, content = [], classes = '') {
  const element = document.createElement(name);
  element.append(...[content].flat());
  if (classes) element.className = classes;
  return element;
}

const shown = new Map();

/** Calls draw only if the data have changed, so that a selection stays and screen readers stay silent. */
function drawIfNew(name, data, draw) {
  const text = JSON.stringify(data);
  if (shown.get(name) !== text) {
    shown.set(name, text);
    draw(data);
  }
}

const plural = (count, what) => `${number.format(count)} ${what}${count === 1 ? '' : 's'}`;
const milliseconds = value => (value == null ? '–' : `${short.format(value)} ms`);

function drawVerdict({ survives, reasons }) {
  byId('verdict').dataset.answer = survives ? 'yes' : 'no';
  byId('answer').textContent = survives ? 'Yes' : 'No';
  byId('reasons').replaceChildren(...reasons.map(reason => make('li', reason)));
  document.title = survives ? 'MultiDc' : '⚠ MultiDc';
}

function drawDatacenter(datacenter) {
  const facts = make('dl');
  const add = (name, value, classes) => facts.append(make('dt', name), make('dd', value, classes));
  if (!datacenter.answers) {
    add('State', `does not answer${datacenter.trouble ? `: ${datacenter.trouble}` : ''}`, 'bad');
  }

  if (datacenter.answers) {
    add('Can be lost now', datacenter.isDispensable ? 'yes' : 'no', datacenter.isDispensable ? 'good' : 'bad');
    add('Leads', `${number.format(datacenter.leaders)} of its ${plural(datacenter.replicas, 'replica')}`);
    add('Behind', datacenter.behind === 0 ? 'no replica' : `at most ${plural(datacenter.behind, 'entry').replace('entrys', 'entries')}`);
    add('Answers', `${number.format(datacenter.traffic.readsPerSecond)} reads/s, ${number.format(datacenter.traffic.writesPerSecond)} writes/s`);
    add('Round trips', datacenter.links.map(link => make(
      'div', `${link.to} ${link.isUp ? milliseconds(link.roundTrip) : `does not answer${link.trouble ? `: ${link.trouble}` : ''}`}`, link.isUp ? '' : 'bad')));
    add('Silos', datacenter.silos.map(silo => make('div', [
      `${silo.name} `,
      make('span', `leads ${number.format(silo.leaders)} of ${number.format(silo.replicas)}${silo.isLeaving ? ', is drained' : ''}`, 'quiet'),
      ...(silo.problem ? [make('div', silo.problem, 'bad')] : []),
    ])));
  }

  return make('article', [make('h3', datacenter.name), facts], datacenter.answers ? '' : 'lost');
}

/** Two lines over the last five minutes. The caption has their present values, so nobody needs to see the lines. */
class Plot {
  constructor(figure, title, first, second, format) {
    Object.assign(this, { format, names: [first, second], values: [[], []] });
    this.labels = ['first', 'second'].map(name => make('span', '', name));
    this.top = make('span', '', 'quiet');
    const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
    svg.setAttribute('viewBox', `0 0 ${points - 1} 100`);
    svg.setAttribute('preserveAspectRatio', 'none');
    svg.setAttribute('aria-hidden', 'true');
    this.paths = ['first', 'second'].map(name => {
      const path = document.createElementNS('http://www.w3.org/2000/svg', 'path');
      path.setAttribute('class', name);
      svg.append(path);
      return path;
    });
    figure.append(make('figcaption', [make('strong', title), ...this.labels, this.top]), svg);
  }

  add(...now) {
    this.values.forEach((values, i) => {
      values.push(now[i]);
      if (values.length > points) values.shift();
    });
    const top = Math.max(1e-9, ...this.values.flat().map(value => value ?? 0));
    this.top.textContent = `top ${this.format(top < 1e-6 ? 0 : top)}`;
    this.values.forEach((values, i) => {
      this.labels[i].textContent = `${i === 0 ? '─' : '╌'} ${this.names[i]} ${this.format(now[i])}`;
      let pen = 'M';
      this.paths[i].setAttribute('d', values.map((value, at) => {
        if (value == null) {
          pen = 'M';
          return '';
        }

        const step = `${pen}${points - values.length + at} ${(98 - (95 * value) / top).toFixed(1)}`;
        pen = 'L';
        return step;
      }).join(''));
    });
  }
}

const throughput = new Plot(byId('throughput'), 'Each second', 'reads', 'writes', value => number.format(value));
const latency = new Plot(byId('latency'), '99 % take at most', 'reads', 'writes', milliseconds);

function drawKeyspaces(keyspaces) {
  for (const select of document.querySelectorAll('select[name=keyspace]')) {
    const chosen = select.value;
    const all = select.required ? [] : [new Option('all', '')];
    select.replaceChildren(...all, ...keyspaces.map(name => new Option(name, name)));
    select.value = keyspaces.includes(chosen) || !select.required ? chosen : keyspaces[0] ?? '';
  }
}

function drawMoves({ moves, changing }) {
  const lines = [
    ...changing.map(name => `keyspace ${name} gets other replicas`),
    ...moves.map(move => `${move.replica}: ${move.from ?? 'a lost silo'} → ${move.to ?? 'a lost silo'}, `
      + (move.part == null ? move.detail : `${number.format(100 * move.part)} % copied`)),
  ];
  byId('moves').replaceChildren(...(lines.length ? lines : ['Nothing']).map(line => make('li', line)));
}

function drawEvents(events) {
  byId('events').replaceChildren(...(events.length ? events.map(event => {
    const time = make('time', clock.format(new Date(event.at)));
    time.dateTime = event.at;
    return make('li', [time, ' ', make('span', event.text, event.isLoss ? 'bad' : '')]);
  }) : [make('li', 'Nothing since this silo began to look')]));
}

let seenFrom = '';

function draw(overview) {
  seenFrom = overview.seenFrom;
  byId('system').textContent = overview.system;
  drawIfNew('verdict', { survives: overview.survives, reasons: overview.reasons }, drawVerdict);
  drawIfNew('datacenters', overview.datacenters, all => byId('datacenters').replaceChildren(...all.map(drawDatacenter)));
  drawIfNew('keyspaces', overview.keyspaces.map(keyspace => keyspace.name), drawKeyspaces);
  drawIfNew('moves', { moves: overview.moves, changing: overview.keyspaces.filter(one => one.isChanging).map(one => one.name) }, drawMoves);
  drawIfNew('events', overview.events, drawEvents);
  throughput.add(overview.traffic.readsPerSecond, overview.traffic.writesPerSecond);
  latency.add(overview.traffic.readP99, overview.traffic.writeP99);
}

// The connection. The browser opens a broken one again, but not one that was refused, and it does not notice a silent one.
let source;
let heardAt = performance.now();
let openedAt = 0;
let refusal = '';

function open() {
  source?.close();
  openedAt = performance.now();
  source = new EventSource('events');
  source.onmessage = message => {
    heardAt = performance.now();
    refusal = '';
    draw(JSON.parse(message.data));
    tellAge();
  };
  source.onerror = async () => {
    if (source.readyState === EventSource.CLOSED) {
      const answer = await fetch('shards').catch(() => null);
      refusal = answer && !answer.ok ? await answer.text() : '';
    }
  };
}

function tellAge() {
  const age = performance.now() - heardAt;
  const isOld = age > oldAfter;
  document.body.dataset.old = isOld;
  const text = refusal || (!seenFrom ? 'Connecting…'
    : isOld ? `These data are ${age < 60_000 ? 'older than a few seconds' : 'minutes old'}. Connecting again…`
    : `Live, as ${seenFrom} sees it`);
  if (byId('freshness').textContent !== text) byId('freshness').textContent = text;
}

setInterval(() => {
  tellAge();
  const now = performance.now();
  const waits = source.readyState === EventSource.CLOSED ? 2_000 : reopenAfter;
  if (now - Math.max(heardAt, openedAt) > waits) open();
}, 1_000);

// The shards, a page at a time.
let skip = 0;

async function listShards() {
  const keyspace = byId('choice').elements.keyspace.value;
  const answer = await fetch(`shards?${new URLSearchParams({ keyspace, skip })}`).catch(() => null);
  if (!answer?.ok) return;
  const { shards, total } = await answer.json();
  byId('range').textContent = total ? `${skip + 1} to ${skip + shards.length} of ${total}` : 'none';
  byId('previous').disabled = skip === 0;
  byId('next').disabled = skip + shards.length >= total;
  drawIfNew('shards', shards, all => byId('shards').replaceChildren(...all.map(shard => {
    const name = make('th', shard.name);
    name.scope = 'row';
    return make('tr', [
      name,
      shard.hasRegisters ? make('td', 'needs none', 'quiet') : make('td', shard.leader ?? 'none', shard.leader ? '' : 'bad'),
      make('td', describeReplicas(shard)),
      make('td', shard.survives ? 'yes' : 'no', shard.survives ? 'good' : 'bad'),
      make('td', shard.hasRegisters ? '' : number.format(shard.term), 'number'),
      make('td', shard.hasRegisters ? '' : number.format(shard.commit), 'number'),
    ]);
  })));
}

const describeReplicas = shard => shard.replicas
  .map(replica => `${replica.silo}${replica.isWitness ? ' (witness)' : replica.behind ? ` (${number.format(replica.behind)} behind)` : ''}`).join(', ') || 'none answers';

byId('choice').addEventListener('submit', event => event.preventDefault());
byId('choice').elements.keyspace.addEventListener('change', () => { skip = 0; listShards(); });
byId('previous').addEventListener('click', () => { skip = Math.max(0, skip - 50); listShards(); });
byId('next').addEventListener('click', () => { skip += 50; listShards(); });
setInterval(() => document.hidden || listShards(), 2_000);

byId('place').addEventListener('submit', async event => {
  event.preventDefault();
  const { keyspace, key } = Object.fromEntries(new FormData(event.target));
  const answer = await fetch('place', {
    method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ keyspace, key }),
  }).catch(() => null);
  const { shard, problem } = answer?.ok ? await answer.json() : { problem: 'the silo does not answer' };
  byId('found').textContent = problem ?? (shard.hasRegisters ? `${key} is a register. Acceptors: ${describeReplicas(shard)}`
    : `${key} is in shard ${shard.name}, led by ${shard.leader ?? 'nobody'}. Replicas: ${describeReplicas(shard)}`);
});

open();
listShards();
