/**
 * The waiting page: the queue alone, without the client, a WebSocket or the seat map. A crowd loads it within seconds, so the gateway
 * serves it as one file. It leads to the shop shortly before the visitor's turn.
 */
/** @import { QueueLogin } from "./queue.js" */
import { NEW_GUEST_AS, QUEUED_AS, SESSION_AS, storedSession, VISITOR_AS } from "../../accounts/storedlogin.js";
import { serverClock } from "../../common/countdown.js";
import { at, show } from "../../common/elements.js";
import { chooseLanguage, t } from "../../common/language.js";
import { offerLanguages } from "../../common/languagepicker.js";
import { device, store, stored, tab } from "../../common/storage.js";
import { when } from "../../common/times.js";
import { WaitingRoom } from "./queue.js";
import { serverNow } from "./queuerequests.js";

/** The shop opens this long before the visitor's turn, so that its seat map is ready by then. */
const SHOP_AHEAD_S = 10;
/** A token that ends sooner is renewed first. */
const TOKEN_MARGIN_MS = 30_000;
/** Marks the return from the login page for a visitor who wanted to join. */
const JOIN_MARK = "#join";

const loadIdentity = () => import("../../accounts/identity.js");
let session = storedSession();
/** In mode `trusted`, the identity module names the visitor. */
let isTrusted = stored(device, VISITOR_AS) !== null;
let isLeaving = false;

function goToShop() {
  if (!isLeaving) {
    isLeaving = true;
    location.replace(`?shop${room.credentialMark}`);
  }
}

/** @type {QueueLogin} */
const login = {
  isPublic: true,
  async headers() {
    if (session && session.endsAt > Date.now() + TOKEN_MARGIN_MS) {
      return { Authorization: `Bearer ${session.token}` };
    }
    const needsModule = session ? session.refreshToken !== null : isTrusted;
    return needsModule ? (await loadIdentity()).identity().headers() : {};
  },
  start({ access_token: token, expires_in: lifeS }) {
    session = { token, startsAt: Date.now(), endsAt: Date.now() + lifeS * 1_000, refreshToken: null, isOfProvider: false, name: "" };
    store(tab, SESSION_AS, session);
    store(tab, NEW_GUEST_AS, token);
    store(device, QUEUED_AS, session);
  },
  async ask() {
    const { description, goToLogin } = await loadIdentity();
    if (!isTrusted && (await description()).mode === "trusted") {
      isTrusted = true;
      return true;
    }
    history.replaceState(null, "", JOIN_MARK);
    goToLogin();
    return false;
  },
};

function showEvent() {
  const { marker } = room;
  if (marker) {
    at("name").textContent = marker.name;
    at("date").textContent = when(marker.starts_at, marker.time_zone ?? undefined);
    at("place").textContent = marker.venue;
    at("to-shop").textContent = marker.presale ? t("I have a presale code") : t("Event details, seating plan and your basket");
    at("to-shop").href = `?shop${room.credentialMark}`;
    at("main").ariaBusy = "false";
    document.title = `${[room.titleMark, marker.name].filter(Boolean).join(" ")} · ${document.documentElement.dataset.house}`;
  }
  room.isTurnWithin(SHOP_AHEAD_S) && goToShop();
}

/** @param {string} code empty after a success */
function showConnection(code) {
  // The event is a draft again. The shop says so, or shows it to its staff.
  code === "not_found" && goToShop();
  at("connection").textContent = code && t("Connection lost. Reconnecting… This page may be out of date.");
  show(at("connection"), code !== "");
}

serverClock.now = serverNow;
const room = new WaitingRoom({ eventId: location.pathname.split("/")[2], login, takesTurn: false, onChange: showEvent, onPoll: showConnection });
offerLanguages((tag) => {
  chooseLanguage(tag);
  location.reload();
});
show(at("visitor"), !session?.isOfAccount && !session?.isOfProvider);
at("visitor").addEventListener("click", async () => (await loadIdentity()).goToLogin());
const wantsToJoin = location.hash === JOIN_MARK && session !== null;
location.hash === JOIN_MARK && history.replaceState(null, "", location.pathname + location.search);
await room.load();
wantsToJoin && !room.isAlive && void room.join();
