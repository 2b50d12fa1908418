import type { ComponentChildren } from 'preact';

/** Leads to the same screen of another silo's console. The address comes from that silo, so it is a link only if it is a web address. */
export function ConsoleLink({ url, class: kind, children }: { url: string | null; class?: string; children: ComponentChildren }) {
  return url && /^https?:\/\//.test(url) ? <a class={kind} href={url + location.hash}>{children}</a> : <span>{children}</span>;
}
