/** The form for an event's page content and its on-sale settings. */
/**
 * @import { EditedEvent } from "./organiserevent.js"
 * @import { Names, Values } from "./organisersaving.js"
 */
import { beside, textField, timeField, wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { LotPictures } from "../../common/lotpictures.js";
import { ArtistChoice, TEXT_LETTERS_MAX } from "./organiserartist.js";
import { buyerLimits, CONFIRMED_LABEL, confirmedText, GUESTS_DEFAULT, GUESTS_LABEL } from "./organiserbuyers.js";
import { HOLD_MINUTES, SEATS_A_BUYER } from "./organiserevent.js";
import { PAY_LABEL, timeToPay } from "./organiserpaying.js";
import { titled } from "./organiserrows.js";
import { SavedForm } from "./organisersaving.js";
import { isUndated, neverBy } from "./organiserstage.js";
import { withRole } from "../../common/ownpage.js";
import { make } from "../../common/page.js";
import { exactly } from "../../common/times.js";

const ABOUT = ["description", "pictures", "doors_at", "ends_at", "least_age", "address", "artist_id"];

/** @param {EditedEvent} event @returns {Names} */
const namesFor = ({ when }) => ({
  name: [t("Name")],
  artist: [t("Performer")],
  artist_id: [t("Artist page"), () => t("Another artist")],
  description: [t("Description")],
  pictures: [t("Pictures"), (ids) => t("{count} pictures", { count: ids.length })],
  doors_at: [t("Doors open"), when],
  ends_at: [t("End"), when],
  least_age: [t("Minimum age")],
  address: [t("Venue address")],
  on_sale_at: [t("Sales start"), when],
  off_sale_at: [t("Sales end"), when],
  max_seats_per_buyer: [t("Ticket limit per customer")],
  hold_seconds: [t("Reservation time (minutes)"), exactly],
  pay_minutes: [PAY_LABEL],
  guests_per_address: [GUESTS_LABEL],
  confirmed_buyers: [CONFIRMED_LABEL, confirmedText],
});

/** @param {EditedEvent} event @returns {Values} */
function valuesOf({ show, office }) {
  const { name, artist, max_seats_per_buyer, hold_seconds } = show;
  const about = Object.entries(show.about).filter(([field]) => ABOUT.includes(field));
  const sale = { on_sale_at: isUndated(show) ? undefined : show.on_sale_at, off_sale_at: office.terms?.off_sale_at };
  const buyers = { guests_per_address: office.terms?.guests_per_address ?? GUESTS_DEFAULT, confirmed_buyers: office.terms?.confirmed_buyers };
  return { name, artist, max_seats_per_buyer, hold_seconds, pay_minutes: office.terms?.pay_minutes ?? 0, ...buyers, ...sale, ...Object.fromEntries(about) };
}

/** @param {EditedEvent} event @param {Values} changes */
function editOf({ show }, changes) {
  const all = Object.entries(changes);
  const [about, edit] = [true, false].map((isAbout) => Object.fromEntries(all.filter(([field]) => ABOUT.includes(field) === isAbout)));
  const isEmptied = (/** @type {string} */ field) => field in changes && changes[field] === undefined;
  return {
    ...edit,
    ...(Object.keys(about).length > 0 ? { about: { ...show.about, ...about } } : {}),
    ...(isEmptied("on_sale_at") ? { sale: "by_hand" } : {}),
    // An edit has only one `sale` step. An on-sale time after the event's start also means "start sales manually".
    ...(isEmptied("off_sale_at") ? { sale: "usual_end", ...(isEmptied("on_sale_at") ? { on_sale_at: neverBy(show.starts_at) } : {}) } : {}),
  };
}

/** @param {EditedEvent} event @param {Names} names @param {Values} values */
function saleFields({ zone }, names, values) {
  const opens = timeField("opens", names.on_sale_at[0], values.on_sale_at, { zone, hint: t("Leave empty to start sales manually.") });
  const closes = timeField("closes", names.off_sale_at[0], values.off_sale_at, { zone, hint: t("If empty, sales end two hours after the event starts.") });
  const most = wholeField("most", names.max_seats_per_buyer[0], values.max_seats_per_buyer, [1, Math.max(SEATS_A_BUYER[1], values.max_seats_per_buyer)]);
  const minutes = Math.ceil(values.hold_seconds / 60);
  const hold = wholeField("hold", names.hold_seconds[0], minutes, HOLD_MINUTES);
  const [paying, buyers] = [timeToPay(values.pay_minutes), buyerLimits(values)];
  const read = () => {
    const [from, until] = [opens.read(), closes.read()];
    const isAsItWas = from === values.on_sale_at && until === values.off_sale_at;
    isAsItWas || until === undefined || Date.parse(from ?? "") < Date.parse(until) || closes.refuse(t("This must be after sales start."));
    return { on_sale_at: from, off_sale_at: until, max_seats_per_buyer: most.needed(), hold_seconds: hold.needed() === minutes ? values.hold_seconds : hold.needed() * 60, ...paying.read(), ...buyers.read() };
  };
  return { element: titled(t("Ticket sales"), beside(opens, closes), beside(most, hold), ...paying.elements, ...buyers.elements), read };
}

/** @param {EditedEvent} event @param {Names} names @param {Values} values */
function fields(event, names, values) {
  const { zone } = event;
  const name = textField("name", names.name[0], values.name);
  const artist = new ArtistChoice(values.artist, values.artist_id, event.office.host);
  const description = textField("description", names.description[0], values.description, { max: TEXT_LETTERS_MAX, rows: 5 });
  const pictures = new LotPictures(values.pictures ?? []);
  const doors = timeField("doors", names.doors_at[0], values.doors_at, { zone });
  const ends = timeField("ends", names.ends_at[0], values.ends_at, { zone });
  const age = wholeField("age", names.least_age[0], values.least_age, [0, 99]);
  const address = textField("address", names.address[0], values.address, { max: 500, rows: 2 });
  const sale = saleFields(event, names, values);
  const moving = make("p", { class: "hint" }, t("In the venue's local time."), " ", make("a", { href: `${withRole(`/sale/${event.id}`)}#rules` }, t("To change the date or venue, open the dashboard's settings.")));
  const read = () => {
    const starts = Date.parse(event.show.starts_at);
    Date.parse(doors.read() ?? "") > starts && doors.refuse(t("This must be before the event starts."));
    Date.parse(ends.read() ?? "") <= starts && ends.refuse(t("This must be after the event starts."));
    const evening = { doors_at: doors.read(), ends_at: ends.read(), least_age: age.read() || undefined, address: address.read() };
    return { name: name.needed(), ...artist.read(), description: description.read(), pictures: pictures.ids, ...evening, ...sale.read() };
  };
  const parts = [titled(t("Event page"), name.element, artist.element, description.element, pictures.element), titled(t("Visitor information"), beside(doors, ends, age), moving, address.element), sale.element];
  return { parts, read, ready: () => pictures.read() };
}

/** @param {EditedEvent} event */
export function detailsPart(event) {
  const names = namesFor(event);
  const kept = event.kept(() => valuesOf(event), (changes) => editOf(event, changes));
  return new SavedForm("details", kept, names, (values) => fields(event, names, values));
}
