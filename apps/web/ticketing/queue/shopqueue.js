/** The waiting room inside the shop: it uses the shop's login, and shows the time left of the visitor's turn. */
import { announceLogin, goToLogin, hasAccount, identity, isStillLoggedIn, keepWhileQueued, start } from "../../accounts/identity.js";
import { t } from "../../common/language.js";
import { announce, at, Countdown, duration, show, spokenDuration } from "../../common/page.js";
import { WaitingRoom } from "./queue.js";

/** @param {string} eventId @param {() => void} onChange */
export function shopQueue(eventId, onChange) {
  const turn = new Countdown({
    tick: (leftMs) => {
      at("pass-clock").textContent = duration(leftMs);
      at("pass-clock").classList.toggle("urgent", leftMs < 60_000);
    },
    speak: (leftMs) => at("held-part").hidden && announce(t("{time} left to reserve your seats", { time: spokenDuration(leftMs) })),
    marksS: [120, 60, 30],
  });
  let hasRenewed = false;
  let wasQueued = false;
  /** @type {WaitingRoom} */
  const room = new WaitingRoom({
    eventId,
    takesTurn: true,
    login: {
      isPublic: false,
      headers: () => identity().headers(),
      start: (login) => {
        start(login);
        announceLogin();
      },
      ask: async () => {
        // An account's token also ends when its roles change.
        if (hasAccount() && !hasRenewed && (await isStillLoggedIn())) {
          hasRenewed = true;
          return true;
        }
        goToLogin();
        return false;
      },
    },
    onChange: () => {
      turn.at = (room.pass && room.place?.expires_at) || null;
      show(at("pass"), Boolean(room.pass));
      if (room.place?.own && (room.isAlive ? !wasQueued : room.place.state === "bought")) {
        wasQueued = room.isAlive;
        keepWhileQueued(wasQueued);
      }
      onChange();
    },
  });
  return room;
}
