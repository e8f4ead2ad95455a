/** A table of the office, with search, filters and pages. Cells are updated in place, so that the focus stays. */
/**
 * @typedef {Node | string | null | undefined | false} Content
 * @typedef {[text: string, action: () => void] | false | undefined} Action
 */
/**
 * @template Row
 * @typedef {{name: string, cell: (row: Row) => Content[], isNumber?: boolean}} Column
 */
import { answerOf, at, make, show } from "../../common/elements.js";
import { locale, t } from "../../common/language.js";

const PAGE_ROWS = 100;

/** A cell's second line. @param {string | null | undefined | false} text */
export const aside = (text) => (text ? make("small", { dir: "auto" }, text) : null);

/** @param {string} id @param {string} text @param {() => void} click */
export const toolButton = (id, text, click) => make("button", { id, type: "button", click }, text);

/** @param {string} title @param {Action[]} actions */
async function showMenu(title, actions) {
  const offered = actions.flatMap((action) => (action ? [action] : []));
  const buttons = offered.map(([text], position) => make("button", { value: position }, text));
  const form = make("form", { method: "dialog", class: "stack" }, make("h2", { id: "menu-title", dir: "auto" }, title), ...buttons, make("button", { class: "quiet", value: "" }, t("Close")));
  const dialog = make("dialog", { class: "office-menu", "aria-labelledby": "menu-title" }, form);
  at("main").append(dialog);
  const answer = await answerOf(dialog);
  dialog.remove();
  answer !== "" && offered[Number(answer)][1]();
}

/** @template Row */
export class Listing {
  /**
   * @param {object} kind
   * @param {string} kind.id
   * @param {string} kind.none the text for an empty list
   * @param {() => Column<Row>[]} kind.columns the first one names the row
   * @param {(row: Row) => number} kind.keyOf
   * @param {(row: Row) => string} kind.nameOf
   * @param {(row: Row) => unknown[]} kind.wordsOf a row's searchable text
   * @param {(row: Row) => Action[]} [kind.actionsOf]
   * @param {[text: string, matches: (row: Row) => boolean, order?: (one: Row, other: Row) => number][]} [kind.filters]
   * @param {HTMLElement[]} [kind.tools] shown above the table
   */
  constructor(kind) {
    this.kind = kind;
    /** @type {Row[]} */
    this.rows = [];
    /** The table rows on this page, by key. @type {Map<number, HTMLTableRowElement>} */
    this.items = new Map();
    this.page = 0;
    this.filter = 0;
    /** @type {NonNullable<typeof kind.filters>} */
    this.filters = kind.filters ? [[t("All"), () => true], ...kind.filters] : [];
    const turnTo = (/** @type {number} */ page, filter = this.filter) => {
      Object.assign(this, { page, filter });
      this.draw();
    };
    this.search = make("input", { id: `${kind.id}-search`, type: "search", autocomplete: "off", placeholder: t("Find by number or name"), input: () => turnTo(0) });
    this.chips = this.filters.map(([text], position) => make("button", { type: "button", click: () => turnTo(0, position) }, text, " ", make("b")));
    /** @type {HTMLSelectElement} */
    this.pages = make("select", { id: `${kind.id}-page`, change: () => turnTo(Number(this.pages.value)) });
    const labelled = (/** @type {string} */ text, /** @type {HTMLElement} */ field) => make("div", {}, make("label", { for: field.id, class: "unseen" }, text), field);
    this.pagesPart = labelled(t("Rows shown"), this.pages);
    this.bar = make("div", { class: "office-bar" }, labelled(t("Find by number or name"), this.search), this.pagesPart, make("div", { class: "office-chips" }, ...this.chips));
    this.head = make("tr");
    this.body = make("tbody", { id: kind.id });
    this.table = make("table", { class: "office-table" }, make("thead", {}, this.head), this.body);
    this.none = make("p", { class: "empty", role: "status" });
    const next = () => {
      turnTo(this.page + 1);
      this.pages.focus();
    };
    this.next = make("button", { type: "button", hidden: true, click: next }, t("Next page"));
    this.element = make("div", { class: "office-listing" }, ...(kind.tools ?? []), this.bar, this.table, this.none, this.next);
  }

  /** @param {Row} row */
  isShown(row) {
    return this.items.has(this.kind.keyOf(row));
  }

  /** @param {Row[]} rows */
  take(rows) {
    this.rows = rows;
    this.draw();
  }

  /** The rows that match the search and the filter. Also updates the filters' counts. */
  matching() {
    const words = this.search.value.toLocaleLowerCase(locale).split(/\s+/).filter(Boolean);
    const hasWords = (/** @type {Row} */ row) => {
      const text = this.kind.wordsOf(row).join(" ").toLocaleLowerCase(locale);
      return words.every((word) => text.includes(word));
    };
    const found = words.length > 0 ? this.rows.filter(hasWords) : this.rows;
    const groups = this.filters.map(([, matches]) => found.filter(matches));
    this.chips.forEach((chip, position) => {
      const [count, place] = [groups[position].length.toLocaleString(locale), chip.children[0]];
      place.textContent === count || (place.textContent = count);
      chip.ariaPressed = String(position === this.filter);
      show(chip, groups[position].length > 0 || position === this.filter || position === 0);
    });
    const order = this.filters[this.filter]?.[2];
    return order ? groups[this.filter].sort(order) : (groups[this.filter] ?? found);
  }

  /** @param {number} count */
  drawPages(count) {
    const pages = Math.ceil(count / PAGE_ROWS);
    this.page = Math.max(0, Math.min(this.page, pages - 1));
    this.pages.length = Math.min(this.pages.length, pages);
    for (let page = 0; page < pages; page += 1) {
      const option = this.pages.options[page] ?? this.pages.appendChild(make("option", { value: page }));
      const text = [page * PAGE_ROWS + 1, Math.min((page + 1) * PAGE_ROWS, count)].map((end) => end.toLocaleString(locale)).join("–");
      option.textContent === text || (option.textContent = text);
    }
    this.pages.value === String(this.page) || (this.pages.value = String(this.page));
    show(this.pagesPart, pages > 1);
    show(this.next, this.page < pages - 1);
  }

  /** @param {Row} row @param {Column<Row>[]} columns */
  cellsOf(row, columns) {
    const { actionsOf, nameOf, keyOf } = this.kind;
    const cells = columns.map(({ name, cell, isNumber }, position) => {
      const content = cell(row).flatMap((part) => (part ? [part] : []));
      return position === 0 ? make("th", { scope: "row" }, ...content) : make("td", { "data-name": name, class: isNumber ? "office-number" : "" }, ...content);
    });
    const click = () => {
      const latest = this.rows.find((one) => keyOf(one) === keyOf(row)) ?? row;
      void showMenu(nameOf(latest), actionsOf?.(latest) ?? []);
    };
    const button = actionsOf?.(row).some(Boolean) ? make("button", { type: "button", "aria-haspopup": "dialog", click }, t("Manage"), make("span", { class: "unseen" }, ` ${nameOf(row)}`)) : null;
    return [...cells, make("td", { class: "office-actions" }, button)];
  }

  draw() {
    const [columns, found, before] = [this.kind.columns(), this.matching(), this.items];
    this.drawPages(found.length);
    update(this.head, [...columns.map(({ name, isNumber }) => make("th", { scope: "col", class: isNumber ? "office-number" : "" }, name)), make("td")]);
    this.items = new Map();
    for (const row of found.slice(this.page * PAGE_ROWS, (this.page + 1) * PAGE_ROWS)) {
      const item = before.get(this.kind.keyOf(row)) ?? make("tr");
      update(item, this.cellsOf(row, columns));
      this.items.set(this.kind.keyOf(row), item);
    }
    before.forEach((item, key) => this.items.has(key) || item.remove());
    [...this.items.values()].forEach((item, position) => this.body.children[position] === item || this.body.insertBefore(item, this.body.children[position] ?? null));
    const text = found.length > 0 ? "" : this.rows.length > 0 ? t("There are none.") : this.kind.none;
    this.none.textContent === text || (this.none.textContent = text);
    show(this.bar, this.rows.length > 0);
    show(this.table, found.length > 0);
  }
}

/** Replaces the cells that differ. @param {Element} item @param {HTMLElement[]} cells */
function update(item, cells) {
  if (item.children.length !== cells.length) {
    item.replaceChildren(...cells);
    return;
  }
  cells.forEach((cell, position) => {
    const old = item.children[position];
    if (!old.isEqualNode(cell)) {
      const hadFocus = old.contains(document.activeElement);
      old.replaceWith(cell);
      hadFocus && /** @type {HTMLElement | null} */ (cell.querySelector("button, a"))?.focus();
    }
  });
}
