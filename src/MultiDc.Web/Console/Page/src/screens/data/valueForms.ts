export interface Token { kind?: 'name' | 'string' | 'literal'; text: string }

const deepestIndent = 16;
const bytesPerLine = 8;

function isJson(text: string) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Indents JSON, or returns undefined for other text. */
export const indentJson = (text: string) => (isJson(text) ? indentBeginning(text) : undefined);

/** The application that stores a grain's state under this key. Undefined for other keys. */
export const applicationOfState = (key: string) => /^([\w.-]+)\/state\/\{[^{}]+\}\/[^/]*$/.exec(key)?.[1];

/** Indents JSON that may be truncated. It keeps each token as it is: parsing would round large numbers. */
export function indentBeginning(text: string): Token[] {
  const words = text.match(/"(?:[^"\\]|\\.?)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g) ?? [];
  let depth = 0;
  const newLine = (step: number) => `\n${'  '.repeat(Math.min(deepestIndent, depth += step))}`;
  return words.map((word, i): Token => {
    if (word === '{' || word === '[') return { text: word + newLine(1) };
    if (word === '}' || word === ']') return { text: newLine(-1) + word };
    if (word === ',') return { text: word + newLine(0) };
    if (word === ':') return { text: ': ' };
    return { kind: !word.startsWith('"') ? 'literal' : words[i + 1] === ':' ? 'name' : 'string', text: word };
  });
}

export function hexDump(base64: string): string {
  const bytes = atob(base64);
  const lines = [];
  for (let at = 0; at < bytes.length; at += bytesPerLine) {
    const line = bytes.slice(at, at + bytesPerLine);
    const hex = Array.from(line, byte => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
    lines.push(`${at.toString(16).padStart(4, '0')}  ${hex.padEnd(3 * bytesPerLine)} ${line.replace(/[^ -~]/g, '.')}`);
  }

  return lines.join('\n');
}
