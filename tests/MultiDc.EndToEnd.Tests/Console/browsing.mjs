// Somebody looks for grains and keys with the mouse and the keyboard, and uses the browser's Back and Reload buttons.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { button, checkAccess, overflowOf, table, withPage } from './browser.mjs';
import { eventually, reset } from './playground.mjs';

await reset();

await withPage('browsing', '#/applications', async page => {
  const [stored, dialog] = [page.locator('#stored-grains'), page.getByRole('dialog')];
  const application = page.getByRole('combobox', { name: 'Application' });
  const focused = () => page.evaluate(() => (document.activeElement === document.body ? null : document.activeElement.innerText.trim()));
  const hash = () => decodeURIComponent(new URL(page.url()).hash);

  async function filter(text) {
    await page.getByLabel('Grain type or ID').fill(text);
    await button(page, 'Filter').click();
  }

  // The sample's state opens in one click, under the ID that its code uses. Orleans stores 42 as 2A.
  await application.selectOption('playground-sample');
  await page.reload();
  assert.equal(await application.inputValue(), 'playground-sample/playground-sample');
  await table(page, 'Indexes').locator('tr', { hasText: 'by-customer' }).getByText('Ready').waitFor();
  await eventually(async () => {
    await filter('order/42');
    await button(stored, 'order/42').waitFor({ timeout: 2_000 });
  });
  await button(stored, 'order/41').waitFor({ state: 'detached' });
  await button(stored, 'order/42').click();
  assert.match(await dialog.locator('pre').innerText(), /^\{\n(.*\n)* {2}"Customer": "Grace",\n {2}"Total": 46\.50?\n\}$/);
  await checkAccess(page, 'sample-state');
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
  assert.equal(await focused(), 'order/42');
  await button(table(page, 'Global grains'), 'counter/visits').click();
  assert.match(await dialog.locator('pre').innerText(), /^\d+$/);
  await button(page, 'Close').click();
  await filter('order/43');
  await stored.getByText('Nothing is stored for this grain').waitFor();

  await application.selectOption('archive');
  await page.getByText('This application has no indexes').waitFor();
  await page.goBack();
  await table(page, 'Indexes').waitFor();
  await page.goForward();

  // Slow answers would let the page shrink in between.
  await page.route(/api\/(applications\/states|data\/keys)/, async route => {
    await sleep(300);
    await route.continue();
  });
  await page.setViewportSize({ width: 1280, height: 600 });
  await button(stored, 'Next').scrollIntoViewIfNeeded();
  const position = await page.evaluate(() => scrollY);
  await button(stored, 'Next').click();
  await button(stored, 'file/k30').waitFor();
  assert.ok(position > 0 && Math.abs(await page.evaluate(() => scrollY) - position) < 20, `the page has moved from ${position}`);
  await page.keyboard.press('Enter');
  await button(stored, 'file/k50').waitFor();
  assert.equal(await focused(), 'Next');

  await filter('late');
  await stored.getByText('No grain of this type has stored state').waitFor();
  await page.unrouteAll({ behavior: 'wait' });
  const reread = page.waitForRequest(request => request.url().endsWith('/states') && request.postDataJSON().type === 'late');
  await button(page, 'Filter').click();
  await reread;

  // Folders are part of the address. A typed prefix and a chosen key are not.
  await page.evaluate(() => { location.hash = '#/data/default'; });
  const keys = table(page, 'Keys');
  for (const folder of ['archive/', 'state/', '{file/', 'k10}/']) {
    await button(keys, folder).press('Enter');
    await button(keys, folder).waitFor({ state: 'detached' });
    assert.match(await focused() ?? 'nothing', /^Keys/);
  }

  await button(keys, 'text').click();
  assert.equal(await page.locator('#value pre').innerText(), '{\n  "number": 10\n}');
  assert.equal(hash(), '#/data/default/keys/archive/state/{file/k10}/');
  await checkAccess(page, 'raw-state', ['light']);
  await page.goBack();
  await button(keys, 'k11}/').waitFor();
  await page.getByLabel('Prefix or key').fill('order/42');
  await button(page, 'List').click();
  await page.reload();
  await button(keys, '42').waitFor();
  assert.deepEqual([hash(), await button(keys, '41').count()], ['#/data/default/keys/order/', 0]);

  // The way back from a folder whose name is not text.
  await button(page, 'All keys').click();
  for (const name of ['bytes\\xFF/', 'inner/']) await button(keys, name).click();
  await button(keys, 'leaf').waitFor();
  await page.getByRole('group', { name: 'Parent folders' }).getByText('bytes\\xFF/', { exact: true }).click();
  await button(keys, 'inner/').waitFor();

  for (const width of [320, 360]) {
    await page.setViewportSize({ width, height: 700 });
    for (const link of await page.getByRole('navigation').getByRole('link').all()) {
      await link.click();
      await page.locator(`main[data-screen=${(await link.innerText()).toLowerCase()}] .card`).first().waitFor();
      await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
      assert.equal(await overflowOf(page), 0, `${hash()} does not fit into ${width} pixels`);
    }
  }
});
