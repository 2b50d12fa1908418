// The console of a system that enforces permissions, with a running application. Run as: node application.mjs URL CHROMIUM FOLDER STEP
// CERTIFICATE [STATE]. ApplicationConsoleTests.cs prepares each step.
import assert from 'node:assert/strict';
import { button, checkAccess, identityOf, table, withPage } from './browser.mjs';
import { url } from './playground.mjs';

const [step, certificate, state] = process.argv.slice(5);

const steps = {
  async index(page) {
    await table(page, 'Indexes').locator('tr', { hasText: 'by-customer' }).getByText(state, { exact: true }).waitFor();
  },

  async doctor(page) {
    await table(page, 'Indexes').getByText('Unreadable state', { exact: true }).waitFor();
    await checkAccess(page, 'unreadable-index', ['light']);
    await page.getByRole('navigation').getByRole('link', { name: 'Silos' }).click();
    await page.locator('#doctor').getByText(/Index by-customer.* has a state that cannot be indexed/).waitFor();
    assert.doesNotMatch(await page.locator('#unchecked').innerText(), /applications|indexes|tokens/);
  },

  async reader(page) {
    await button(table(page, 'Stored grains'), 'order/42').click();
    await page.getByRole('dialog').getByText('"Grace"').waitFor();
    const download = page.waitForEvent('download');
    await button(page, 'Download').click();
    const content = Buffer.concat(await (await (await download).createReadStream()).toArray());
    assert.equal(JSON.parse(content).Customer, 'Grace');
    await button(page, 'Close').click();
    assert.deepEqual(await page.getByRole('navigation').getByRole('link').allInnerTexts(), ['Applications', 'Data']);
  },

  async outsider(page) {
    await page.getByText('Application shop was not found').waitFor();
    assert.doesNotMatch(await page.locator('body').innerText(), /order|Grace/);
    const data = { keyspace: 'default', application: 'shop', tag: '{order/2A}' };
    assert.equal((await page.request.post(`${url}api/applications/state`, { data })).status(), 403);
  },
};

await withPage(`application-${step}`, '#/applications/shop', steps[step], [url, `blob:${url}`], identityOf(certificate));
