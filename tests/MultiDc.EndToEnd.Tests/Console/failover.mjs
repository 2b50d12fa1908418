// Somebody kills the datacenter in which the sample grain runs. The page shows the lost cluster, and the grain continuing in another one.
import assert from 'node:assert/strict';
import { button, checkAccess, withPage } from './browser.mjs';
import { eventually, reset } from './playground.mjs';

const { datacenters } = await reset();

await withPage('failover', '#/', async page => {
  const cluster = (name, state) => page.locator(`[data-place=${name}] [data-cluster=playground-sample-${name}][data-state=${state}]`);
  const onOverview = state =>
    page.locator(`article[data-datacenter=dc1] [data-cluster=playground-sample-dc1][data-state=${state}] a`);
  const grain = page.getByRole('table', { name: 'Global grains' }).locator('[data-row="counter/visits"]');
  const countWrites = async () => Number((await grain.locator('[data-name="State writes"]').innerText()).replaceAll(',', ''));

  // Another test may have left an application whose name sorts first. The link chooses this one.
  await onOverview('open').click();
  for (const { name } of datacenters) await cluster(name, 'open').waitFor();
  await grain.locator('[data-owner=playground-sample-dc1]').waitFor();
  await page.getByText("No problems were found in this application's setup").waitFor();
  const before = await countWrites();
  await checkAccess(page, 'application', ['light']);

  await button(page, 'Kill dc1').click();
  const killedAt = Date.now();
  await cluster('dc1', 'lost').waitFor();
  await grain.locator('[data-moved-from]').waitFor();
  await grain.locator('[data-owner]:not([data-owner=playground-sample-dc1])').waitFor();
  console.log(`the page shows the failover ${((Date.now() - killedAt) / 1000).toFixed(1)} s after the kill`);
  const after = await countWrites();
  assert.ok(after >= before, `the grain has started again from ${after} writes, after ${before}`);
  await eventually(async () => assert.ok(await countWrites() > after, 'the grain does not continue'));
  await checkAccess(page, 'failover');

  await page.getByRole('navigation').getByRole('link', { name: 'Overview' }).click();
  await onOverview('lost').waitFor();
  await checkAccess(page, 'failover-overview');
  await onOverview('lost').click();

  await page.getByRole('textbox', { name: 'Grain ID' }).fill('counter/nobody');
  await button(page, 'Find').click();
  await page.locator('#grains').getByText('Nothing is stored for this grain').waitFor();
  await page.getByRole('textbox', { name: 'Grain ID' }).fill('counter/visits');
  await button(page, 'Find').click();

  await button(page, 'Restart dc1').click();
  await cluster('dc1', 'open').waitFor();
  await grain.locator('[data-owner=playground-sample-dc1]').waitFor();
});
