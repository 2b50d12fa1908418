// The system is healthy, but the page's requests hang or are refused. DataBrowserTests shows that silos refuse them like this.
import assert from 'node:assert/strict';
import { button, table, withPage } from './browser.mjs';
import { ask, eventually, reset } from './playground.mjs';

const sample = 'playground-sample';
const status = /api\/applications\/status/;
const statusWith = warnings => ({ applications: [{ mode: null, clusters: [], warnings }] });
const verdictOf = page => page.getByText('No problems were found');
const answer = (page, path, json, code = 200) => page.route(path, route => route.fulfill({ status: code, json }));

await reset();

await withPage('late', `#/applications/${sample}`, async page => {
  await answer(page, status, statusWith([]));
  await page.getByText('No clusters').waitFor();
  await verdictOf(page).waitFor();

  // The page gives a request up only after 30 s, and then says that the silo does not answer.
  await page.route(status, () => {});
  await page.getByRole('region', { name: 'Clusters', exact: true }).getByText('slow to answer').waitFor();
  assert.equal(await verdictOf(page).count(), 0);
});

await withPage('restore', `#/applications/${sample}`, async page => {
  const restoring = { kind: 'restoring', message: `keyspace '${sample}' is being restored from a backup`, mayAskLocal: false };
  await table(page, 'Stored grains').waitFor();
  await answer(page, /api\/applications$/, { applications: [], unsearched: [`${sample} (being restored)`], canShow: true });
  await answer(page, /api\/applications\//, restoring, 503);
  await button(page, 'Refresh').click();
  await page.getByText('Applications may be missing').waitFor();
  await page.locator('#outage').getByText('is being restored').waitFor();
  await page.locator('#stored-grains').getByText('As last known', { exact: true }).waitFor();
  await verdictOf(page).waitFor({ state: 'detached' });

  await page.reload();
  await page.getByText('Applications may be missing').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /not found|No applications/);

  const { keyspaces, total } = await ask('api/keyspaces');
  await answer(page, /api\/keyspaces/, { total, keyspaces: keyspaces.map(one => ({ ...one, state: 'safe', isRestoring: true })) });
  await page.getByRole('navigation').getByRole('link', { name: 'Keyspaces' }).click();
  await table(page, 'Keyspaces').getByText('Being restored').first().waitFor();
});

await withPage('badges', '#/', async page => {
  const good = page.locator('main table .badge[data-tone=good]');
  const noMajority = { kind: 'noMajority', message: 'no majority of the replicas answers', mayAskLocal: true };
  for (const [address, path] of [['#/services', /api\/services/], [`#/data/${sample}/grains`, /api\/data\/grains/]]) {
    await page.evaluate(hash => { location.hash = hash; }, address);
    await page.locator(`main[data-screen=${address.split('/')[1]}]`).waitFor();
    await good.first().waitFor();
    await page.route(path, route =>
      (route.request().postDataJSON().local ? route.continue() : route.fulfill({ status: 503, json: noMajority })));
    await page.locator('#outage').waitFor();
    await eventually(async () => assert.equal(await good.count(), 0));

    await button(page, "Show this datacenter's copy").click();
    await page.locator('#outage').waitFor({ state: 'detached' });
    await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    await page.locator('main table .badge').first().waitFor();
    assert.equal(await good.count(), 0);
  }
});

await withPage('command', `#/applications/${sample}`, async page => {
  const remedy = "multidc grains open shop --keyspace shop 'eu  west'";
  await answer(page, status, statusWith([{ text: 'a cluster is drained', remedy }]));
  assert.equal(await page.locator('#warnings code').innerText(), remedy);
});
