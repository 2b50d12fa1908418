const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const shorter = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const hours = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;
const clock = new Intl.DateTimeFormat('en', hours);
const exactClock = new Intl.DateTimeFormat('en', { ...hours, fractionalSecondDigits: 3 });
const calendar = new Intl.DateTimeFormat('en', { dateStyle: 'medium' });

type Figure = number | null | undefined;

export const none = '–';
export const count = (value: Figure) => (value == null ? none : whole.format(value));
export const plural = (value: number, one: string, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`;
export const rate = (value: Figure) => (value == null ? none : value < 10 ? shorter.format(value) : whole.format(value));
export const brief = (value: Figure) => (value == null ? none : compact.format(value));
export const time = (at: number) => clock.format(at);
export const exactTime = (at: number) => exactClock.format(at);
export const day = (at: number) => calendar.format(at);
export const sentence = (text: string) => (/[.?!]$/.test(text) ? text : `${text}.`);

/** Datacenters may use the same names for their silos. */
export const siloName = (datacenter: string, silo: string | null) =>
  (silo?.includes(datacenter) ? silo : [datacenter, silo].filter(Boolean).join('/'));

/** Begins with a capital, unless the first word may be a name. */
export const capital = (text: string) => text
  .replace(/^(the|this|there|an?|no|only|without|datacenters?|silos?|shards?) /, word => word.charAt(0).toUpperCase() + word.slice(1));

export function duration(ms: Figure): string {
  if (ms == null) return none;
  if (ms < 999.5) return `${(ms < 10 ? shorter : whole).format(ms)} ms`;
  return ms < 60_000 ? `${short.format(Math.round(ms / 100) / 10)} s` : age(ms);
}

/** In whole seconds, with at most two units. */
export function age(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [minutes, hours, days] = [Math.floor(seconds / 60), Math.floor(seconds / 3600), Math.floor(seconds / 86_400)];
  if (days) return `${count(days)} d ${hours % 24} h`;
  if (hours) return `${hours} h ${minutes % 60} min`;
  return minutes ? `${minutes} min ${seconds % 60} s` : `${seconds} s`;
}

export function size(bytes: Figure): string {
  if (bytes == null) return none;
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${short.format(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power] ?? ''}`;
}
