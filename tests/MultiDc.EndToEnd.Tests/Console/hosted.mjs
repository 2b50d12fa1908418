// The console in somebody's own ASP.NET Core application, under a path. What it cannot check, it leaves to the commands.
import assert from 'node:assert/strict';
import { button, table, withPage } from './browser.mjs';

await withPage('hosted', '#/', async page => {
  const open = name => page.getByRole('navigation').getByRole('link', { name }).click();
  await page.locator('#verdict[data-state=noReserve]').waitFor();
  assert.equal(await page.locator('#playground').count(), 0);

  await open('Silos');
  await page.locator('#doctor').getByText('This silo does not run the doctor').waitFor();
  await open('Applications');
  await page.getByText("Not available in an application's own console").waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /No problems|No applications/);

  await open('Data');
  for (const name of ['shop/', 'state/', '{cart/', 'ann}/']) await button(table(page, 'Keys'), name).click();
  await page.reload();
  await button(table(page, 'Keys'), 'items').click();
  assert.equal(await page.locator('#value pre').innerText(), '{\n  "tea": 2\n}');
});
