// Searches the documentation site that SiteTests.cs serves. The right page must be the first result, and must open.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { withPage } from './browser.mjs';
import { eventually, folder, url } from './playground.mjs';

const searches = {
  'network partition': '/docs/operate/troubleshooting.html',
  'rolling upgrade': '/docs/operate/upgrading.html',
  'disaster recovery': '/docs/operate/disaster.html',
  troubleshooting: '/docs/operate/troubleshooting.html',
  IMultiDcClient: '/api/MultiDc.Client.IMultiDcClient.html',
};

const screenshot = (page, name) => page.screenshot({ path: join(folder, `site-${name.replaceAll(' ', '-')}.png`) });

// docfx announces its server before it listens.
await eventually(async () => assert.equal((await fetch(url, { method: 'HEAD' })).status, 200));

await withPage('site', '', async page => {
  await page.locator('#toc').getByRole('link', { name: 'Tutorials' }).waitFor();
  await screenshot(page, 'home');

  const found = {};
  for (const words of Object.keys(searches)) {
    await page.locator('#search-query').fill(words);
    await page.locator('.search-list', { hasText: words }).waitFor();
    await screenshot(page, `search ${words}`);
    const results = await page.locator('.item-title a').evaluateAll(links => links.map(link => link.pathname));
    console.log(`${words}: ${results.slice(0, 3).join(', ')}`);
    found[words] = results[0];
  }

  assert.deepEqual(found, searches);

  for (const words of ['network partition', 'IMultiDcClient']) {
    await page.goto(new URL(found[words], url).href);
    await page.locator('article').getByRole('heading', { name: words }).first().waitFor();
    await page.locator('#toc li.active').first().waitFor();
    await screenshot(page, `page ${words}`);
  }

  assert.notEqual((await page.locator('article .summary').first().innerText()).trim(), '', 'the XML documentation is missing');
});
