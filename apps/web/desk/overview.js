/** The extra views for leads and managers: all requests, the agents, and statistics. */
/** @import { DeskNow, RequestLine } from "../../../client/npm/calls.js" */
/** @import { Here } from "./following.js" */
import { locale, t } from "../common/language.js";
import { at, failureText, grid, make, say, show } from "../common/page.js";
import { KINDS } from "./about.js";
import { STATUS } from "./answering.js";
import { chart } from "../common/chart.js";
import { isNumber } from "../payments/paying.js";
import { Running } from "./running.js";
import { talkItem } from "./talks.js";
import { briefly, lasting } from "../common/times.js";

/** Median and 90th percentile. @typedef {{p50: number, p90: number}} Spread in seconds */
/** @typedef {{from: string, filed: number, answered: number, solved: number, first_answer_s?: Spread, solution_s?: Spread}} Day */
/** @typedef {{user: string, name?: string, answered: number, solved: number, first_answer_s?: Spread}} Person */
/** @typedef {{days: Day[], staff: Person[]}} Figures */
/** @typedef {"all" | "people" | "figures" | "settings"} View */

const [DAY, DATE] = [new Intl.DateTimeFormat(locale, { day: "numeric" }), new Intl.DateTimeFormat(locale, { month: "short", day: "numeric" })];

export class Overview {
  /** @param {Here} here @param {(user: string) => string} nameOf */
  constructor(here, nameOf) {
    this.here = here;
    this.nameOf = nameOf;
    this.running = new Running(here, nameOf);
    /** @type {DeskNow | null} */
    this.desk = null;
    /** @type {number | null | undefined} */
    this.next = null;
    /** Statistics by the agent's user ID. @type {Map<string, Person>} */
    this.people = new Map();
    at("filter").addEventListener("submit", (submit) => submit.preventDefault());
    at("filter").addEventListener("change", () => void this._readAll());
    at("more-all").addEventListener("click", () => void this._readAll(this.next));
  }

  /** Shows one view, or none. @param {string} view @param {string} client the user ID of a customer to filter by, or empty */
  open(view, client) {
    for (const name of /** @type {View[]} */ (["all", "people", "figures", "settings"])) {
      show(at(`${name}-part`), view === name);
    }
    if (view === "all") {
      at("by-client").value = client;
      void this._readAll();
    } else if (view === "people" || view === "figures") {
      void this._readFigures();
    } else if (view === "settings") {
      void this.running.read();
    }
  }

  /** @param {DeskNow} now */
  take(now) {
    this.desk = now;
    this.running.take(now.settings);
    const people = now.staff.map(({ user }) => make("option", { value: user }, this.nameOf(user)));
    const options = [make("option", { value: "" }, t("any agent")), ...people];
    if (at("by-person").textContent !== options.map((one) => one.textContent).join("")) {
      const chosen = at("by-person").value;
      at("by-person").replaceChildren(...options);
      at("by-person").value = chosen;
    }
    this._drawPeople();
  }

  /** @param {number | null} [before] */
  async _readAll(before) {
    const [status, person, client] = [at("by-status").value, at("by-person").value, at("by-client").value.trim()];
    const wanted = { ...this.here, ...(status ? { status } : {}), ...(person ? { assigned_to: person } : {}), ...(isNumber(client) ? { client } : {}), ...(before ? { before: String(before) } : {}) };
    try {
      /** @type {{requests: RequestLine[], next?: number | null}} */
      const page = await grid.get(`/v1/desk/requests?${new URLSearchParams(wanted)}`);
      const rows = page.requests.map((line) => this._line(line));
      before ? at("all").append(...rows) : at("all").replaceChildren(...rows);
      at("all").setAttribute("aria-busy", "false");
      this.next = page.next;
      show(at("more-all"), Boolean(page.next));
      show(at("no-all"), at("all").children.length === 0);
      say(at("problem"), "error", "");
    } catch (error) {
      say(at("problem"), "error", failureText(error));
    }
  }

  /** @param {RequestLine} line */
  _line({ subject, request }) {
    const { request_id: id, number, about, status, assigned_to: owner, filed_at: filedAt } = request;
    return talkItem({
      href: `?request=${id}`,
      subject: subject || t("Request {number}", { number: String(number) }),
      time: briefly(filedAt, grid.serverNow()),
      about: [`${number}`, about ? KINDS[about.kind] : "", owner ? this.nameOf(owner) : t("Unassigned")].filter(Boolean).join(" · "),
      badge: STATUS[status],
    });
  }

  async _readFigures() {
    const today = new Date();
    today.setHours(0, 0, 0, 0);
    try {
      /** @type {Figures} */
      const { days, staff } = await grid.get(`/v1/desk/figures?${new URLSearchParams({ ...this.here, today: today.toISOString() })}`);
      this.people = new Map(staff.map((person) => [person.user, person]));
      this._drawPeople();
      const names = days.map(({ from }) => /** @type {[string, string]} */ ([DAY.format(new Date(from)), DATE.format(new Date(from))]));
      const spread = (/** @type {"first_answer_s" | "solution_s"} */ what) =>
        /** @type {import("../common/chart.js").Row[]} */ ([
          { name: t("Median"), kind: "first", values: days.map((day) => day[what]?.p50 ?? null) },
          { name: t("90th percentile"), kind: "second", values: days.map((day) => day[what]?.p90 ?? null) },
        ]);
      const count = (/** @type {number} */ value) => value.toLocaleString(locale);
      at("charts").replaceChildren(
        chart(
          t("Requests"),
          names,
          [
            { name: t("Received"), kind: "first", values: days.map((day) => day.filed) },
            { name: t("Answered"), kind: "second", values: days.map((day) => day.answered) },
            { name: t("Solved"), kind: "third", values: days.map((day) => day.solved) },
          ],
          count,
        ),
        chart(t("First response time"), names, spread("first_answer_s"), lasting),
        chart(t("Resolution time"), names, spread("solution_s"), lasting),
      );
      at("charts").setAttribute("aria-busy", "false");
      say(at("problem"), "error", "");
    } catch (error) {
      say(at("problem"), "error", failureText(error));
    }
  }

  _drawPeople() {
    const head = [t("Agent"), t("Open (workload)"), t("Answered"), t("Solved"), t("First response")].map((text) => make("th", { scope: "col" }, text));
    const rows = (this.desk?.staff ?? []).map(({ user, role, is_present: isPresent, load, requests }) => {
      const { answered = 0, solved = 0, first_answer_s: answer } = this.people.get(user) ?? {};
      const badge = make("span", { class: `badge ${isPresent ? "good live" : "muted"}` }, isPresent ? t("online") : t("away"));
      const cells = [`${requests} (${load})`, String(answered), String(solved), answer ? lasting(answer.p50) : "–"];
      const name = this.nameOf(user);
      return make("tr", {}, make("th", { scope: "row" }, role === "lead" ? t("{name}, team lead", { name }) : name, " ", badge), ...cells.map((cell) => make("td", {}, cell)));
    });
    at("people").replaceChildren(make("thead", {}, make("tr", {}, ...head)), make("tbody", {}, ...rows));
  }
}
