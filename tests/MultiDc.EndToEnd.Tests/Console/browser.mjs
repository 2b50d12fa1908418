// Chromium with one page of the console.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { AxeBuilder } from '@axe-core/playwright';
import { chromium } from 'playwright-core';
import { chromiumPath, folder, patienceMs, url } from './playground.mjs';

const quiet = ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'];
const desk = { width: 1280, height: 1000 };

export const looks = {
  light: { colorScheme: 'light', viewport: desk },
  dark: { colorScheme: 'dark', viewport: desk },
  telephone: { colorScheme: 'light', viewport: { width: 375, height: 800 } },
};

/** Runs `test` with a page at this address. Errors of its scripts, breaches of its policy and requests to other hosts fail the test. */
export async function withPage(name, address, test, allowed = [url], identity = {}) {
  const browser = await chromium.launch({ executablePath: chromiumPath, args: quiet, timeout: patienceMs });
  const page = await (await browser.newContext({ ...looks.light, reducedMotion: 'reduce', ...identity })).newPage();
  page.setDefaultTimeout(patienceMs);
  const faults = [];
  page.on('pageerror', error => faults.push(error.stack));
  page.on('request', request => allowed.some(one => request.url().startsWith(one)) || faults.push(`a request to ${request.url()}`));

  // Requests fail while datacenters do, and the browser reports that as errors too. A silo that stops answers open reads with 429.
  // Only a playground has its route.
  page.on('console', line => line.type() === 'error' && !/net::ERR|status of (429|503)/.test(line.text())
    && !(line.text().includes('status of 404') && line.location().url.endsWith('/api/playground'))
    && faults.push(`${line.text()} at ${line.location().url}`));
  try {
    await page.goto(url + address);
    await test(page);
    if (faults.length > 0) {
      // Without a stack trace, the faults are the last lines of the output, which the test summary shows.
      throw Object.assign(new Error(), { stack: `the page has the faults ${JSON.stringify(faults)}` });
    }
  } catch (error) {
    console.log(`the page has the faults ${JSON.stringify(faults)}, and says:\n${await page.locator('body').innerText()}`);
    await page.screenshot({ path: join(folder, `${name}-failed.png`), fullPage: true });
    throw error;
  } finally {
    await browser.close();
  }
}

export const button = (page, name) => page.getByRole('button', { name, exact: true });

export const table = (page, name) => page.getByRole('table', { name, exact: true });

/** Options for `withPage`: a PEM file with a user's certificate and key. The silo's certificate has no name of this machine. */
export const identityOf = file =>
  ({ clientCertificates: [{ origin: new URL(url).origin, certPath: file, keyPath: file }], ignoreHTTPSErrors: true });

export const overflowOf = page => page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);

async function findFaults(page) {
  // Colours are judged when their transitions are over.
  await page.waitForFunction(() => !document.getAnimations().some(one => one instanceof CSSTransition && one.playState === 'running'));

  // Without frames there is no need for the second page that axe would open.
  const { violations } = await new AxeBuilder({ page }).options({ resultTypes: ['violations'] }).setLegacyMode().analyze();
  const beyond = await overflowOf(page);
  return [
    ...violations.filter(one => ['serious', 'critical'].includes(one.impact)),
    ...beyond > 0 ? [`the page is ${beyond} pixels wider than the window`] : [],
  ];
}

/** axe must find no serious fault in what the page shows now. Leaves a screenshot of each look. */
export async function checkAccess(page, name, wanted = Object.keys(looks)) {
  for (const look of wanted) {
    await page.emulateMedia({ colorScheme: looks[look].colorScheme });
    await page.setViewportSize(looks[look].viewport);

    // The page is live, and can change while axe reads it. A real fault is there the second time too.
    const faults = (await findFaults(page)).length > 0 ? await findFaults(page) : [];
    assert.ok(faults.length === 0, `${name}, ${look}: ${JSON.stringify(faults, null, 2)}`);
    await page.screenshot({ path: join(folder, `${name}-${look}.png`), fullPage: true });
  }

  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(desk);
}
