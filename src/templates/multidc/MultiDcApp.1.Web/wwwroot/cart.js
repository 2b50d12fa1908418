// @ts-check
/** @typedef {{ items: string[], cluster: string }} Cart */

const pollMs = 1000;

// A failover waits about five seconds for the lease of the lost silo.
const requestTimeoutMs = 15_000;

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const sleep = () => new Promise(resolve => setTimeout(resolve, pollMs));

/** @type {[name: string, address: string][]} */
const configured = Object.entries(await (await fetch('sites')).json());
const sites = (configured.length > 0 ? configured : [[location.host, location.origin]])
  .map(([name, address]) => ({ name, address, tile: document.createElement('li'), isUp: true }));
let current = Math.max(0, sites.findIndex(site => site.address === location.origin));
let cluster = '';
let shownItems = '';

// Requests run one after another, so that an older response never replaces a newer one.
let queue = Promise.resolve();

/** Sends a request, and retries it through the next datacenter until one responds. */
function send(/** @type {string} */ method, query = '') {
  queue = queue.then(async () => {
    for (;;) {
      const site = sites[current];
      try {
        const response = await fetch(`${site.address}/carts/ann${query}`, { method, signal: AbortSignal.timeout(requestTimeoutMs) });
        if (!response.ok) throw new Error(`status ${response.status}`);
        showCart(await response.json(), site.name);
        return;
      } catch (error) {
        console.warn(`The request to ${site.name} failed.`, error);
        cluster = '';
        current = (current + 1) % sites.length;
        byId('status').textContent = `The request to ${site.name} failed. Retrying through ${sites[current].name}…`;
        showSites();
        await sleep();
      }
    }
  });
  return queue;
}

function showCart(/** @type {Cart} */ cart, /** @type {string} */ through) {
  cluster = cart.cluster;
  const status = `The grain is active in cluster ${cluster}. This page reaches it through ${through}.`;
  if (byId('status').textContent !== status) byId('status').textContent = status;
  showSites();
  if (shownItems === JSON.stringify(cart.items)) return;

  shownItems = JSON.stringify(cart.items);
  byId('items').replaceChildren(...cart.items.map(item => {
    const remove = Object.assign(document.createElement('button'), { textContent: 'Remove', ariaLabel: `Remove ${item}` });
    remove.addEventListener('click', () => send('DELETE', `?item=${encodeURIComponent(item)}`));
    const row = document.createElement('li');
    row.append(item, remove);
    return row;
  }));
}

function stateOf(/** @type {typeof sites[0]} */ site) {
  if (!site.isUp) return { style: 'down', text: 'Down' };
  if (cluster.endsWith(`-${site.name}`)) return { style: 'active', text: 'Runs the grain' };
  return { style: '', text: 'Up' };
}

function showSites() {
  for (const site of sites) {
    const { style, text } = stateOf(site);
    site.tile.className = style;
    /** @type {ChildNode} */ (site.tile.lastChild).textContent = text;
  }
}

async function watch(/** @type {typeof sites[0]} */ site) {
  for (;; await sleep()) {
    const probe = fetch(`${site.address}/sites`, { signal: AbortSignal.timeout(3 * pollMs) });
    site.isUp = await probe.then(response => response.ok, () => false);
    showSites();
  }
}

for (const site of sites) {
  site.tile.append(Object.assign(document.createElement('a'), { href: site.address, textContent: site.name }), 'Up');
  byId('sites').append(site.tile);
  watch(site);
}

byId('add').addEventListener('submit', event => {
  event.preventDefault();
  const input = /** @type {HTMLInputElement} */ (byId('item'));
  send('PUT', `?item=${encodeURIComponent(input.value)}`);
  input.value = '';
});

for (;; await sleep()) await send('GET');
