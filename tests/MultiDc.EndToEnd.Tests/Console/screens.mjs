// Every screen, with the playground's samples and with names that are markup. ConsoleTests.cs has written the key. The screen Incident
// is checked where there is one: in pause.mjs.
import assert from 'node:assert/strict';
import { button, checkAccess, withPage } from './browser.mjs';
import { ask, eventually, readOverview, reset } from './playground.mjs';

const markup = what => `<img src=x onerror="document.body.dataset.ran=1" class=planted><b class=planted>${what}`;
const [key, value, service] = [markup('key'), markup('value'), markup('service')];

await reset();
const { consulAddress } = await ask('api/playground/load/start', 'POST');
const instance = { Name: service, ID: markup('id'), Tags: [markup('tag')], Address: 'shop.example', Port: 80 };
await eventually(() => ask(`${consulAddress}/v1/agent/service/register`, 'PUT', JSON.stringify(instance)));

await withPage('screens', '#/', async page => {
  const table = name => page.getByRole('table', { name, exact: true });
  const shows = (where, text) => where.getByText(text).first().waitFor();

  async function open(name) {
    await page.getByRole('navigation').getByRole('link', { name }).click();
    await page.locator(`main[data-screen=${name.toLowerCase()}]`).waitFor();
  }

  async function check(name) {
    await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    assert.equal(await page.locator('.planted, body[data-ran]').count(), 0, `${name} has taken a name for markup`);
    await checkAccess(page, name);
  }

  await page.locator('#verdict[data-state=safe]').waitFor();
  await page.locator('figure[data-chart=latency]:not([data-points="0"])').waitFor();
  await check('overview');

  await open('Applications');
  await page.getByRole('combobox', { name: 'Application' }).selectOption('post');
  await shows(page.locator('[data-place=""]'), markup('cluster'));
  await shows(page.locator('#warnings'), 'can have an activation in each cluster');
  await shows(table('Streams'), 'events:orders:b');
  await shows(table('Indexes'), markup('silo'));
  await shows(table('Indexes'), markup('problem'));
  await shows(table('Indexes').locator('[data-row="by-sender.1"]'), 'Building');
  await shows(table('Indexes').locator('[data-row="old.1"]'), 'No silo declares it');
  await shows(table('Stored grains'), 'letter/29');
  await button(page.locator('#stored-grains'), 'Next').click();
  await shows(table('Stored grains'), 'letter/30');
  await page.getByLabel('Grain type').fill('parcel');
  await button(page, 'Filter').click();
  await table('Stored grains').filter({ hasText: markup('grain'), hasNotText: 'letter/' }).waitFor();
  await shows(table('Stored grains'), markup('state'));
  await check('applications');
  await button(table('Stored grains'), markup('state')).click();
  await shows(page.getByRole('dialog', { name: markup('grain') }).locator('pre'), JSON.stringify(markup('member')));
  await check('state');
  await page.keyboard.press('Escape');

  await open('Keyspaces');
  await table('Keyspaces').getByText('default', { exact: true }).click();
  await page.locator('#ring [data-leader]').first().waitFor();
  await shows(table('Shards'), 'default/0');

  // Without a mouse.
  const hasFocus = () => page.getByRole('textbox', { name: 'Key', exact: true }).evaluate(input => input === document.activeElement);
  for (let tabs = 0; !await hasFocus(); tabs++) {
    assert.ok(tabs < 100, 'the key cannot be reached with the keyboard');
    await page.keyboard.press('Tab');
  }

  await page.keyboard.insertText(key);
  await page.keyboard.press('Enter');
  await shows(page.locator('#place'), `${key} is in shard default/`);
  await check('keyspaces');

  await open('Data');
  await page.getByRole('combobox', { name: 'Keyspace' }).selectOption('default');
  await shows(table('Keys'), 'order/');
  await button(table('Keys'), key).click();
  await shows(page.locator('#value pre'), value);
  await check('data');

  await page.evaluate(() => { location.hash = '#/data/default/locks'; });
  await shows(table('Locks'), 'sample-worker');
  await check('locks');
  await page.evaluate(() => { location.hash = '#/data/default/grains'; });
  await shows(table('Clusters of post'), markup('cluster'));

  await button(page, 'Streams').click();
  await page.getByLabel('Application').fill('post');
  await button(page, 'Load').click();
  await shows(table('Streams'), markup('stream'));
  await table('Parked events').locator('summary').first().click();
  await shows(table('Parked events'), 'at Cart.OnNextAsync()');
  await check('streams');
  await button(page, 'Behind').click();
  // The table is also empty while it loads.
  await table('Streams').filter({ hasText: 'events:orders:b', hasNotText: markup('stream') }).waitFor();
  await button(table('Streams'), 'events:orders:b').click();
  await shows(table('Subscriptions'), markup('text'));
  await check('subscriptions');

  await open('Services');
  await shows(table('Services'), 'sample-shop');
  await button(table('Services'), service).click();
  await shows(table('Instances'), instance.ID);
  await shows(table('Instances'), instance.Tags[0]);
  await check('services');

  await open('Silos');
  await shows(table('Silos'), 'dc3');
  await check('silos');

  // No replica of the playground stays behind for long enough, so the page gets a recorded report with one that does.
  const recorded = await readOverview();
  const catchUps = [{ replica: 'orders/0@west', needsSnapshot: true, bytesLeft: 250 << 20, secondsLeft: 40, writeBytesPerSecond: 2 << 20 }];
  await page.route('**/events', route => route.fulfill({ body: `data: ${JSON.stringify({ ...recorded, catchUps })}\n\n` }));
  await open('Overview');
  await page.reload();
  await shows(page, '250 MiB left, about 40 s');
  await shows(page, 'From a snapshot. Writes to its shard are throttled to 2 MiB/s.');
});
