// Somebody kills one datacenter under load, then a second one, and restarts both. The page must tell each state, and nothing is lost.
import assert from 'node:assert/strict';
import { button, checkAccess, withPage } from './browser.mjs';
import { ask, eventually, paused, readOverview, reset } from './playground.mjs';

const titles = { safe: 'Safe', noReserve: 'No redundancy', down: 'Down', unknown: 'No data' };

// The first is the one whose silo serves the page.
const { seenFrom: first, datacenters } = await reset();
const [second, third] = datacenters.map(one => one.name).filter(name => name !== first);

await withPage('losses', '#/', async page => {
  const count = async name => Number(await page.locator(`[data-count=${name}]`).getAttribute('data-value'));

  async function reach(state, lost, since) {
    const began = Date.now();
    await page.waitForFunction(([state, lost, title]) => document.documentElement.dataset.state === state
      && document.querySelector('#verdict')?.dataset.state === state && document.title.startsWith(title)
      && [...document.querySelectorAll('article[data-answers=false]')].map(one => one.dataset.datacenter).sort().join() === lost,
    [state, lost.toSorted().join(), titles[state]], { polling: 50 });
    console.log(`${state}: right ${((Date.now() - began) / 1000).toFixed(1)} s after ${since}`);
  }

  async function writesGoOn() {
    const before = await count('acknowledged');
    await eventually(async () => assert.ok(await count('acknowledged') > before + 50, 'no writes are acknowledged'));
  }

  await button(page, 'Start load').click();
  await reach('safe', [], 'the start of the load');
  await writesGoOn();

  await button(page, `Kill ${first}`).click();
  await reach('noReserve', [first], `the kill of ${first} (the aim is 3 s)`);
  await page.locator('#verdict', { hasText: `datacenter ${first} does not answer` }).waitFor();
  const { survives, reasons } = await eventually(readOverview);
  assert.ok(!survives && reasons.some(one => one.startsWith(`datacenter ${first} does not answer`)), reasons.join('; '));
  await writesGoOn();
  await checkAccess(page, 'no-reserve', ['light', 'dark']);

  await button(page, `Kill ${second}`).click();
  await reach('down', [first, second], `the kill of ${second} (the aim is 3 s)`);
  const downAt = Date.now();
  await checkAccess(page, 'down');

  // Old data give no verdict, and the page connects again by itself.
  await paused(third, async () => {
    await reach('unknown', [first, second], 'the last silo was paused');
    await page.locator('#stale').waitFor();
    await checkAccess(page, 'no-data', ['light']);
  });
  await reach('down', [first, second], 'the last silo went on');

  // Who looks for the incident finds the time without service.
  await page.locator('.events').getByText(/The service stopped/).first().waitFor();
  await page.getByRole('link', { name: 'Incidents', exact: true }).click();
  await page.locator('#downtime:not([data-to])').waitFor();
  await page.locator('.incidents li:first-child [aria-current=true]', { hasText: 'No service' }).waitFor();
  await page.goBack();

  const restartedAt = Date.now();
  for (const name of [first, second]) await button(page, `Restart ${name}`).click();
  for (const name of [first, second]) await page.locator(`[data-process=${name}][data-state=running]`).waitFor();
  await reach('safe', [], `both silos were ready (the aim is 3 s), which took them ${((Date.now() - restartedAt) / 1000).toFixed(1)} s`);
  await writesGoOn();

  await button(page, 'Stop load').click();
  const load = await eventually(async () => {
    const { load } = await ask('api/playground');
    assert.ok(!load.running && load.verified + load.lost === load.acknowledged, JSON.stringify(load));
    assert.deepEqual([await count('verified'), await count('lost')], [load.verified, load.lost]);
    return load;
  });
  console.log(JSON.stringify(load));
  assert.equal(load.lost, 0);

  const { from } = await eventually(async () => {
    const [{ incidents, downtimes }, { shards }] = [await ask('api/incidents'), await readOverview()];
    assert.deepEqual(incidents.filter(one => one.shardsElected > shards), []);
    const found = downtimes.find(one => one.from < restartedAt && one.to > downAt);
    assert.ok(found, `no service at ${downAt}, but the downtimes are ${JSON.stringify(downtimes)}`);
    return found;
  });
  await page.evaluate(from => { location.hash = `#/incident/down/${from}`; }, from);
  await page.locator('#downtime[data-to]').waitFor();
  await page.locator('figure[data-chart=requests]').waitFor();
  await checkAccess(page, 'downtime', ['light']);

  // The doctor must not go by what the silos told while they started.
  await eventually(async () => assert.deepEqual((await ask('api/doctor')).findings.filter(one => one.severity === 'critical'), []));
});
