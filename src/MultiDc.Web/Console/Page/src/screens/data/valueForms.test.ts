import { expect, test } from 'vitest';
import { applicationOfState, hexDump, indentBeginning, indentJson } from './valueForms';

const indented = (text: string) => indentJson(text)?.map(token => token.text).join('');

function randomValue(next: (below: number) => number, depth: number): unknown {
  const some = <T>(make: () => T) => Array.from({ length: next(4) }, make);
  const text = () => some(() => ['"', '\\', '{', ']', ',', ':', ' ', '\n', '\u2028', 'é', '<b>'][next(11)]).join('');
  const makers = [
    text, () => next(2000) / 8 - 100, () => [true, false, null][next(3)],
    () => some(() => randomValue(next, depth + 1)), () => Object.fromEntries(some(() => [text(), randomValue(next, depth + 1)])),
  ];
  return makers[next(depth < 5 ? 5 : 3)]?.();
}

test('JSON is indented as JSON.stringify does it', () => {
  let seed = 45;
  const next = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below;
  for (let i = 0; i < 2000; i++) {
    const value = randomValue(next, 0);
    expect(indented(JSON.stringify(value, null, i % 2))).toBe(JSON.stringify(value, null, 2));
  }
});

test('large numbers keep their digits', () => {
  expect(indented('[9007199254740993,1.10]')).toBe('[\n  9007199254740993,\n  1.10\n]');
});

test('deep JSON grows by a bounded factor', () => {
  expect(indented('['.repeat(2000) + ']'.repeat(2000))?.length).toBeLessThan(4000 * 40);
});

test('truncated JSON is indented, and keeps its last string', () => {
  expect(indentBeginning('{"a":["b, c: \\').map(token => token.text).join('')).toBe('{\n  "a": [\n    "b, c: \\');
});

test("only a state's own key names its application", () => {
  const keys = ['shop/state/{cart/ann}/items', 'shop/state/{cart/ann}/items/holder', 'shop/state/open', 'a/shop/state/{cart/ann}/items'];
  expect(keys.map(applicationOfState)).toEqual(['shop', undefined, undefined, undefined]);
});

test('other text is no JSON', () => {
  expect(['', '{', 'hello', '[1,]'].map(indentJson)).toEqual([undefined, undefined, undefined, undefined]);
});

test('bytes are shown in hex, and as text where they are printable', () => {
  expect(hexDump(btoa('\x00\xff<b>abcd'))).toBe('0000  00 ff 3c 62 3e 61 62 63  ..<b>abc\n0008  64                       d');
});
