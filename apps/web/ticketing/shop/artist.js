/** An artist's page: profile and upcoming events. */
/** @import { Artist, ArtistKind, ShowLine } from "../../../../client/npm/calls.js" */
import { at, codeOf, failureText, grid, idInAddress, make, say, setTitle, show, startPage } from "../../common/page.js";
import { cover, dateRow, listedFrom } from "./eventcards.js";
import { t } from "../../common/language.js";

/** @type {Partial<Record<ArtistKind, string>>} */
const KINDS = { band: t("Band"), orchestra: t("Orchestra"), choir: t("Choir"), company: t("Ensemble"), team: t("Team") };

async function start() {
  const which = { artist_id: idInAddress() };
  /** @type {[Artist, {shows: ShowLine[]}]} */
  const [{ about }, { shows }] = await Promise.all([grid.get(`/v1/artist?${new URLSearchParams(which)}`), grid.get(`/v1/shows?${new URLSearchParams({ ...which, from: listedFrom() })}`)]);
  const { name, kind = "solo", genre, biography, works = [], picture } = about;
  setTitle(name);
  at("artist-name").textContent = name;
  at("artist-kind").textContent = [KINDS[kind], genre].filter(Boolean).join(" · ");
  at("artist-picture").replaceChildren(cover(name, picture));
  at("artist-dates").replaceChildren(...shows.map(dateRow));
  at("biography").textContent = biography ?? "";
  at("works").replaceChildren(...works.map((work) => make("li", { dir: "auto" }, work)));
  show(at("artist-no-dates"), shows.length === 0);
  show(at("biography-part"), Boolean(biography));
  show(at("works-part"), works.length > 0);
  show(at("artist-parts"), true);
}

startPage();
void start()
  .catch((error) => say(at("problem"), "error", ["not_found", "bad_request"].includes(codeOf(error)) ? t("This artist was not found.") : failureText(error)))
  .finally(() => at("main").setAttribute("aria-busy", "false"));
