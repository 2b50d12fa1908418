// Somebody slows down a disk under load. The page, doctor and the metrics name the cause, the leaders leave, and nothing is lost.
import assert from 'node:assert/strict';
import { button, checkAccess, withPage } from './browser.mjs';
import { ask, eventually, readOverview, reset } from './playground.mjs';

const [{ name }] = (await reset()).datacenters.toSorted((a, b) => b.leaders - a.leaders);
const verdict = new RegExp(`^${name}/\\S+ is degraded: flushes take [\\d,]+ ms, and [\\d,]+ ms elsewhere`);

// A silo's web port is six above its gateway port.
const [, gatewayPort] = new RegExp(`${name}=[^:]+:(\\d+)`).exec((await ask('api/playground')).connectionString);
const readMetrics = async () => (await fetch(`http://127.0.0.1:${Number(gatewayPort) + 6}/metrics`)).text();

await withPage('slow-disk', '#/', async page => {
  const row = page.locator(`article[data-datacenter=${name}]`);
  await button(page, 'Start load').click();
  await button(page, `Slow disk in ${name}`).click();
  const began = Date.now();
  await row.getByText(verdict).waitFor();
  console.log(`degraded after ${((Date.now() - began) / 1000).toFixed(1)} s (the aim is 10 s)`);

  await eventually(async () => assert.equal((await readOverview()).datacenters.find(one => one.name === name).leaders, 0));
  await eventually(async () => assert.match(await readMetrics(), /^multidc_silo_degraded\{cause="disk"\} 1$/m));
  await eventually(async () => {
    const { findings } = await ask('api/doctor');
    assert.ok(findings.some(one => one.severity === 'warning' && verdict.test(one.text)), JSON.stringify(findings));
  });
  await checkAccess(page, 'slow-disk');

  await button(page, `Restore disk in ${name}`).click();
  await row.locator('[data-health=recovering]').waitFor();
  await eventually(async () => assert.match(await readMetrics(), /^multidc_silo_recovering\{cause="\w+"\} 1$/m));
  assert.equal((await ask('api/playground/load/stop', 'POST')).load.lost, 0);
});
