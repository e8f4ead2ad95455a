/** The page of the visitor's bids. */
import { goToLogin, isKnown } from "./identity.js";
import { at, failureText, say, show, startPage } from "./page.js";
import { OwnBids } from "./standings.js";

/** Each that is running is a subscription, of which a connection has 256. */
const LOTS_MAX = 100;

const bids = new OwnBids(at("own-bids"), LOTS_MAX, () => {});

async function read() {
  try {
    if (!(await isKnown())) {
      goToLogin();
      return;
    }
    await bids.read();
    show(at("no-bids"), bids.lots.size === 0);
    say(at("problem"), "error", "");
  } catch (error) {
    say(at("problem"), "error", failureText(error));
  }
  at("own-bids").setAttribute("aria-busy", "false");
}

startPage();
void read();
document.addEventListener("visibilitychange", () => document.hidden || void read());
