/** The dialog that creates or edits an artist, and the fields that choose an event's artist. */
/**
 * @import { Artist, ArtistKind } from "../../../../client/npm/calls.js"
 * @import { Names, Values } from "./organisersaving.js"
 */
import { beside, choiceField, textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { LotPictures } from "../../common/lotpictures.js";
import { changesOf, saveOver, tellClash } from "./organisersaving.js";
import { ask, isHost, isManager, sayProblem } from "../../common/ownpage.js";
import { grid, make, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { rereading } from "../../common/rereading.js";

export const TEXT_LETTERS_MAX = 10_000;
const WORKS_MAX = 100;
/** The server's list limit. Further artists are found by searching for their name. */
const LISTED_MAX = 200;
const SEARCH_PAUSE_MS = 400;

/** @type {Record<ArtistKind, string>} */
export const KINDS = { solo: t("Solo artist"), band: t("Band"), orchestra: t("Orchestra"), choir: t("Choir"), company: t("Theatre or dance company"), team: t("Team"), other: t("Something else") };

/** @type {Names} */
const NAMES = {
  name: [t("Name")],
  kind: [t("Type"), (/** @type {ArtistKind} */ kind) => KINDS[kind]],
  genre: [t("Genre")],
  biography: [t("Biography")],
  works: [t("Works, one per line"), (works) => works.join("\n")],
  picture: [t("Picture"), () => t("{count} pictures", { count: 1 })],
};

/** @type {Promise<string> | undefined} */
let visitor;

/** The artists that the visitor may edit. @param {Artist[]} artists */
export async function ownOf(artists) {
  visitor ??= grid.get("/v1/wallets").then(({ user }) => user);
  const user = await visitor;
  return artists.filter(({ owner }) => isManager() || owner === user);
}

/** Returns the saved artist, or undefined if cancelled. @param {Artist | undefined} artist undefined to create one @param {string} called a new artist's name */
export async function askArtist(artist, called = "") {
  /** @type {Values} */
  let seen = artist?.about ?? {};
  const name = textField("artist-name", NAMES.name[0], seen.name ?? called);
  const kind = choiceField("artist-kind", NAMES.kind[0], seen.kind, KINDS);
  const genre = textField("artist-genre", NAMES.genre[0], seen.genre, { max: 80 });
  const biography = textField("artist-biography", NAMES.biography[0], seen.biography, { max: TEXT_LETTERS_MAX, rows: 4 });
  const works = textField("artist-works", NAMES.works[0], seen.works?.join("\n"), { max: TEXT_LETTERS_MAX, rows: 3 });
  const picture = new LotPictures(seen.picture ? [seen.picture] : [], { isOne: true });
  const theirs = make("dl", { class: "org-theirs", hidden: true });
  const kept = {
    now: () => artist?.about ?? {},
    reread: async () => (artist = await ask("/v1/artist", { artist_id: artist?.artist_id ?? "" })),
    send: async (/** @type {Values} */ changes) => (artist = await grid.post("/v1/artists/set", { artist_id: artist?.artist_id, version: artist?.version, about: { ...artist?.about, ...changes } })),
  };
  const deed = async () => {
    const lines = (works.read() ?? "").split("\n").map((line) => line.trim()).filter(Boolean);
    lines.length <= WORKS_MAX || works.refuse(t("This list is limited to {most} entries.", { most: WORKS_MAX }));
    const typed = { name: name.needed(), kind: kind.needed(), genre: genre.read(), biography: biography.read(), works: lines, picture: (await picture.read())[0] };
    const changes = changesOf(typed, seen);
    const clashes = Object.keys(changes).length > 0 ? await saveOver(kept, seen, changes) : null;
    if (clashes) {
      seen = { ...seen, ...clashes };
      tellClash(theirs, NAMES, clashes);
    }
  };
  const parts = [name.element, beside(kind, genre), biography.element, works.element, picture.element, theirs];
  return (await askFirst({ title: artist?.about.name ?? t("New artist"), parts, yes: t("Save"), deed })) ? artist : undefined;
}

/** Fields for the performer's name as printed on tickets, and for the artist page that lists the event. */
export class ArtistChoice {
  /** @param {string} called @param {string | undefined} artistId */
  constructor(called, artistId, host = "") {
    this.host = host;
    this.artistId = artistId;
    /** @type {Artist[]} */
    this.artists = [];
    this.isCutShort = false;
    this.called = textField("artist", t("Performer"), called, { hint: t("As printed on tickets.") });
    this.page = choiceField("artist-page", t("Artist page"), null, {}, { none: t("Not set") });
    const [adding, editing] = [() => void this.ask(undefined), () => void this.ask(this.chosen())];
    this.add = make("button", { id: "artist-new", type: "button", "aria-haspopup": "dialog", hidden: true, click: adding }, t("New artist"));
    this.edit = make("button", { id: "artist-edit", type: "button", "aria-haspopup": "dialog", hidden: true, click: editing }, t("Edit artist"));
    this.element = make("div", { class: "stack" }, beside(this.called, this.page), make("div", { class: "row" }, this.add, this.edit));
    const look = rereading(() => this.look(), sayProblem, SEARCH_PAUSE_MS);
    this.called.input.addEventListener("input", () => this.isCutShort && void look());
    this.page.input.addEventListener("change", () => this.choose(this.artists.find((one) => one.artist_id === this.page.read())));
    void look();
  }

  chosen() {
    return this.artists.find((one) => one.artist_id === this.artistId);
  }

  async look() {
    const { artists } = await ask("/v1/artists", this.isCutShort ? { q: this.called.input.value.trim() } : {});
    this.isCutShort ||= artists.length >= LISTED_MAX;
    this.artists = artists;
    if (this.artistId && !this.chosen()) {
      this.artists.unshift(await ask("/v1/artist", { artist_id: this.artistId }));
    }
    await this.draw();
  }

  async draw() {
    const own = await ownOf(this.artists);
    const allowed = this.artists.filter((one) => own.includes(one) || one.owner === this.host || one.artist_id === this.artistId);
    const options = allowed.map(({ artist_id: id, about }) => make("option", { value: id, selected: id === this.artistId }, about.name));
    this.page.input.replaceChildren(make("option", { value: "" }, t("Not set")), ...options);
    show(this.add, await isHost());
    show(this.edit, own.some((one) => one.artist_id === this.artistId));
  }

  /** Selects an artist, without overwriting a performer name that the user typed. @param {Artist | undefined} artist */
  choose(artist) {
    if (artist && ["", this.chosen()?.about.name].includes(this.called.input.value.trim())) {
      this.called.input.value = artist.about.name;
    }
    this.artistId = artist?.artist_id;
    this.artists = artist && !this.chosen() ? [artist, ...this.artists] : this.artists.map((one) => (artist && one.artist_id === artist.artist_id ? artist : one));
    this.draw().catch(sayProblem);
  }

  /** @param {Artist | undefined} artist */
  async ask(artist) {
    const saved = await askArtist(artist, this.artistId ? "" : this.called.input.value);
    saved && this.choose(saved);
  }

  read() {
    return { artist: this.called.read() ?? "", artist_id: this.artistId };
  }
}
