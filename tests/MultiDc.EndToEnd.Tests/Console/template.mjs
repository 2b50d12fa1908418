// The page of "dotnet new multidc" continues when its datacenter is killed. TemplateTests.cs has started the solution, and passes
// "aspire LOG" with the app host's output, or "launcher PIPE" with the launcher's input.
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { button, checkAccess, withPage } from './browser.mjs';
import { eventually, folder, patienceMs, url } from './playground.mjs';

const [variant, file] = process.argv.slice(5);
const application = variant === 'aspire' ? 'shop' : 'store';
const sites = [5081, 5082, 5083].map(port => `http://localhost:${port}/`);
const markup = '<b>tea</b> & 50%/off?';

async function openDashboard(context) {
  const dashboard = await context.newPage();
  dashboard.setDefaultTimeout(patienceMs);
  await dashboard.goto(/http:\S+?\/login\?t=\w+/.exec(readFileSync(file, 'utf8'))[0]);
  const actionsOf = name => button(dashboard, `Actions for ${name}`);
  const link = dashboard.getByRole('link', { name: 'Console', exact: true });

  // A resource's row has no role. It is the innermost element that has both its actions and a link.
  const row = dashboard.locator('div').filter({ has: actionsOf('multidc-dc2') }).filter({ has: link }).last();
  return {
    console: await row.locator(link).getAttribute('href'),
    async run(command) {
      await actionsOf('web-dc1').click();
      const item = dashboard.getByRole('menuitem', { name: `${command} datacenter dc1` });
      await item.waitFor();
      await dashboard.screenshot({ path: join(folder, `template-dashboard-${command}.png`) });
      await item.click();
    },
  };
}

const launcher = { console: 'http://127.0.0.1:8090', run: command => appendFileSync(file, `${command} dc1\n`) };

for (const site of sites) await eventually(async () => assert.equal((await fetch(`${site}health`)).status, 200));

await withPage(`template-${variant}`, '', async page => {
  const host = variant === 'aspire' ? await openDashboard(page.context()) : launcher;
  const tile = name => page.getByRole('list', { name: 'Datacenters' }).getByRole('listitem').filter({ hasText: name });
  const add = async item => {
    await page.getByLabel('Item', { exact: true }).fill(item);
    await button(page, 'Add').click();
    await button(page, `Remove ${item}`).waitFor();
  };

  await add(markup);
  await tile('dc1').getByText('Runs the grain').waitFor();
  await checkAccess(page, `template-${variant}-before`);

  const operator = await page.context().newPage();
  operator.setDefaultTimeout(patienceMs);
  await operator.goto(new URL('#/applications', host.console).href);
  await operator.getByRole('combobox', { name: 'Application' }).selectOption({ label: application });
  const grain = operator.locator('[data-row="cart/ann"]');
  await grain.locator(`[data-owner=${application}-dc1]`).waitFor();

  await host.run('kill');
  await tile('dc1').getByText('Down').waitFor();
  await add('milk');
  await page.getByRole('status').getByText(/active in cluster \w+-dc[23]\./).waitFor();
  assert.equal(page.url(), url);
  const items = page.getByRole('list', { name: 'Items' }).getByRole('listitem');
  assert.deepEqual(await items.evaluateAll(rows => rows.map(row => row.firstChild.textContent)), [markup, 'milk']);
  await checkAccess(page, `template-${variant}-after`, ['light', 'dark']);

  await operator.locator('[data-place=dc1] [data-state=lost]').waitFor();
  await grain.locator(`[data-moved-from=${application}-dc1]`).waitFor();
  await checkAccess(operator, `template-${variant}-console`, ['light']);

  await host.run('start');
  await tile('dc1').getByText('Up').waitFor();
  await eventually(async () => assert.deepEqual((await (await fetch(`${url}carts/ann`)).json()).items, [markup, 'milk']));
}, sites);
