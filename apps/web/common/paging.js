/** Lists that keep their state in the URL: links that change it without a page load, and pagination. */
/** @import { LotGroup } from "../../../client/npm/calls.js" */
import { make, refill, show } from "./elements.js";
import { locale, t } from "./language.js";

/** The value of a query parameter; empty if it is absent. @param {string} name */
export const asked = (name) => new URLSearchParams(location.search).get(name)?.trim() ?? "";

/** The current page number, starting at 1. */
export const pageAsked = () => (/^[1-9]\d{0,3}$/.test(asked("page")) ? Number(asked("page")) : 1);

/** The current URL with changed parameters, reset to page 1 unless they set `page`. @param {Record<string, string>} changes an empty value removes the parameter */
export function addressWith(changes) {
  const all = Object.entries({ ...Object.fromEntries(new URLSearchParams(location.search)), page: "", ...changes });
  const search = String(new URLSearchParams(all.filter(([, value]) => value !== "")));
  return location.pathname + (search ? `?${search}` : "");
}

/**
 * Handles links to the current path with `pushState` instead of a page load.
 * @param {(link: HTMLAnchorElement | null) => void} onMoved receives the clicked link, or null on back and forward navigation
 */
export function followLinks(onMoved) {
  document.addEventListener("click", (click) => {
    const link = click.target instanceof Element ? click.target.closest("a") : null;
    const isPlain = !click.defaultPrevented && !click.ctrlKey && !click.metaKey && !click.shiftKey && !click.altKey;
    if (isPlain && link?.origin === location.origin && link.pathname === location.pathname && !link.hash) {
      click.preventDefault();
      history.pushState(null, "", link.href);
      onMoved(link);
    }
  });
  addEventListener("popstate", () => onMoved(null));
}

/** Renders links to the first, last, current and adjacent pages. @param {HTMLElement} nav @param {number} pages */
export function showPages(nav, pages) {
  const here = pageAsked();
  const near = [...new Set([1, here - 1, here, here + 1, pages])].filter((page) => page >= 1 && page <= pages).sort((a, b) => a - b);
  const links = near.flatMap((page, place) => {
    const attributes = { href: addressWith({ page: String(page) }), "aria-label": t("Page {page}", { page }), "aria-current": page === here && "page" };
    const link = make("a", attributes, String(page));
    return page > (near[place - 1] ?? 0) + 1 ? [make("span", { "aria-hidden": "true" }, "…"), link] : [link];
  });
  refill(nav, here < pages ? [...links, make("a", { href: addressWith({ page: String(here + 1) }), rel: "next" }, t("Next page"))] : links);
  show(nav, pages > 1 || here > 1);
}

/** Renders filter links for each group, and one for all. @param {HTMLElement} nav @param {string} name the query parameter @param {LotGroup[]} groups */
export function showGroups(nav, name, groups) {
  const isChosen = (/** @type {string} */ group) => group.toLowerCase() === asked(name).toLowerCase();
  const link = (/** @type {string} */ group, /** @type {(Node | string)[]} */ ...words) =>
    make("a", { href: addressWith({ [name]: group }), "aria-current": isChosen(group) && "true" }, ...words);
  const lacking = asked(name) && !groups.some((group) => isChosen(group.name)) ? [{ name: asked(name), lots: 0 }] : [];
  const links = [...lacking, ...groups].map((group) => link(group.name, make("bdi", {}, group.name), " ", make("small", {}, group.lots.toLocaleString(locale))));
  const before = nav.querySelector("[aria-current]")?.getAttribute("href");
  refill(nav, [link("", t("All")), ...links]);
  show(nav, links.length > 0);
  const chosen = nav.querySelector("[aria-current]");
  if (chosen && chosen.getAttribute("href") !== before) {
    nav.scrollLeft += chosen.getBoundingClientRect().left - nav.getBoundingClientRect().left - nav.clientWidth / 3;
  }
}
