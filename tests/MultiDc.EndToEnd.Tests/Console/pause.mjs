// A datacenter stands still for 20 s while no page is open. Whoever comes afterwards finds the incident, with its true times.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkAccess, withPage } from './browser.mjs';
import { ask, eventually, paused, readOverview, reset } from './playground.mjs';

const pauseMs = 20_000;

// Less than half of the pause, so that its end, or the time of the visit, cannot pass for its start.
const slackMs = 9_000;

await reset();
await ask('api/playground/load/start', 'POST');

// An earlier test may have restarted it. Those are two incidents only if the first is over.
await eventually(async () => assert.deepEqual((await ask('api/incidents')).incidents.filter(one => one.caughtUp === null), []));

// The load may have moved the leaders by now.
const { datacenters } = await readOverview();
const [{ name }] = datacenters.toSorted((a, b) => b.leaders - a.leaders);
const { stoppedAt, continuedAt } = await paused(name, () => sleep(pauseMs));

const between = (what, at, from, to) => assert.ok(from <= at && at <= to,
  `${what} is at ${at - stoppedAt} ms after the stop, and not from ${from - stoppedAt} to ${to - stoppedAt}`);
const atStop = (what, at) => between(what, at, stoppedAt - slackMs, stoppedAt + slackMs);

// It needs the processor to come back, so a busy machine makes this later.
const atReturn = (what, at) => between(what, at, continuedAt - slackMs, Math.min(Date.now(), continuedAt + 3 * slackMs));

const { lastHeard } = await eventually(async () => {
  const { incidents } = await ask('api/incidents');
  const found = incidents.find(one => one.datacenter === name && one.lastHeard < continuedAt && one.caughtUp > continuedAt - slackMs);
  assert.ok(found, `${name} stood still from ${stoppedAt} to ${continuedAt}, but the incidents are ${JSON.stringify(incidents)}`);
  return found;
});

await withPage('pause', `#/incident/${lastHeard}/${name}`, async page => {
  const timeOf = async selector => Number(await page.locator(`${selector}[data-at]`).first().getAttribute('data-at'));
  const stepOf = step => timeOf(`#incident[data-datacenter=${name}] [data-step=${step}]`);
  const steps = {};
  for (const step of ['lastHeard', 'elected', 'firstCommit', 'back', 'caughtUp']) steps[step] = await stepOf(step);
  console.log(`${name} went on after ${continuedAt - stoppedAt} ms. The page has, in ms after the stop: `
    + Object.entries(steps).map(([step, at]) => `${step} ${at - stoppedAt}`).join(', '));
  atStop('last heard', steps.lastHeard);
  between('the election', steps.elected, steps.lastHeard, continuedAt);
  between('the first commit', steps.firstCommit, steps.elected, continuedAt);
  atReturn('the return', steps.back);
  between('caught up', steps.caughtUp, steps.back, Date.now());
  atStop('last heard in the timeline', await timeOf('li[data-kind=lastHeard]'));
  atReturn('the return in the timeline', await timeOf('li[data-kind=back]'));

  for (const id of ['requests', 'latency', 'errors', 'datacenters']) {
    await eventually(async () => {
      const chart = await page.locator(`figure[data-chart=${id}]`).evaluate(figure => ({ ...figure.dataset }));
      const shaded = JSON.parse(chart.outages).find(one => one.what.includes(name) && one.from < continuedAt && one.to > steps.elected);
      assert.ok(shaded && Number(chart.points) > 1, `the chart lacks the incident: ${JSON.stringify(chart)}`);
      atStop(`the shade in ${id}`, shaded.from);
      atReturn(`the end of the shade in ${id}`, shaded.to);
      between(`the election in the window of ${id}`, steps.elected, Number(chart.from), Number(chart.to));
      assert.ok(JSON.parse(chart.marks).includes(steps.lastHeard), `${id} has no mark at ${steps.lastHeard}: ${chart.marks}`);
    });
  }

  // The figures that the charts draw: the others served meanwhile, and the paused datacenter did not.
  await eventually(async () => {
    const { at, stepMs, writesPerSecond, datacenters } = await ask('api/history');
    const during = values => values.filter((_, i) => at[i] >= stoppedAt + stepMs && at[i] + 2 * stepMs <= continuedAt);
    const own = during(datacenters.find(one => one.name === name).requestsPerSecond);
    assert.ok(during(writesPerSecond).some(Boolean), `no writes during the pause: ${during(writesPerSecond)}`);
    assert.ok(!own.some(Boolean), `${name} has served during its pause: ${own}`);
  });

  await checkAccess(page, 'incident');
});
