// Two datacenters die while the Applications screen is open, and then the third. The page gives no verdict, and can restart them.
import assert from 'node:assert/strict';
import { button, checkAccess, table, withPage } from './browser.mjs';
import { ask, eventually, reset } from './playground.mjs';

// The first is the one whose silo serves the page.
const { seenFrom: first, datacenters } = await reset();
const [second, third] = datacenters.map(one => one.name).filter(name => name !== first);

await withPage('outage', '#/applications/playground-sample', async page => {
  const verdict = page.getByText('No problems were found');
  await table(page, 'Stored grains').getByText('order/42').waitFor();
  await table(page, 'Indexes').getByText('Ready').waitFor();
  await verdict.waitFor();
  await page.locator(`[data-process=${second}][data-state=running]`).waitFor();

  // The second half of a double click comes just when the button says Restart.
  await button(page, `Kill ${second}`).evaluate(kill => new Promise(resolve => {
    new MutationObserver((_, observer) => {
      observer.disconnect();
      resolve(kill.click());
    }).observe(kill, { attributeFilter: ['data-state'] });
    kill.click();
  }));
  await page.locator(`[data-process=${second}][aria-disabled=false]`).waitFor();
  assert.equal((await ask('api/playground')).datacenters.find(one => one.name === second).state, 'killed');

  await button(page, `Kill ${third}`).click();
  await page.locator('#outage[data-problem=noMajority]').waitFor();
  await page.locator('#warnings').getByText('cannot be checked now').waitFor();
  for (const name of ['Clusters', 'Global grains', 'Indexes', 'Stored grains']) {
    await page.getByRole('region', { name, exact: true }).getByText('As last known', { exact: true }).waitFor();
  }

  const text = await page.locator('main').innerText();
  assert.equal(text.match(/no majority/gi).length, 1, text);
  assert.doesNotMatch(text, /No problems|Orleans|127\.0\.0\.1:\d+.*refused/);
  await checkAccess(page, 'outage');

  await button(page, "Show this datacenter's copy").click();
  await page.locator('#outage').waitFor({ state: 'detached' });
  await button(table(page, 'Stored grains'), 'order/42').click();
  await page.getByRole('dialog').getByText('"Grace"').waitFor();
  await page.getByRole('dialog').getByText('may be stale').waitFor();
  await button(page, 'Close').click();
  assert.equal(await verdict.count(), 0);

  await page.getByRole('navigation').getByRole('link', { name: 'Silos' }).click();
  await page.locator('#doctor').getByText(/Checked at/).waitFor();
  assert.doesNotMatch(await page.locator('#doctor').innerText(), /No findings/);
  await page.locator('#doctor').getByText('critical').first().waitFor();
  await page.locator('#unchecked').getByText('applications, indexes').waitFor();
  await checkAccess(page, 'outage-doctor', ['light']);

  await button(page, `Kill ${first}`).click();
  await button(page, `Restart ${first}`).waitFor();
  await page.evaluate(() => { location.hash = '#/applications/playground-sample'; });
  await page.reload();
  for (const { name } of datacenters) await button(page, `Restart ${name}`).click();
  await verdict.waitFor();
  await eventually(async () => assert.equal(await page.locator('#outage, #stale, .old-note').count(), 0));
});
