/** The page of the visitor's bids, watched lots and invoices. */
import { offerArchived } from "../common/archived.js";
import { goToLogin, isKnown } from "../accounts/identity.js";
import { OwnSales } from "./ownsales.js";
import { at, failureText, say, show, startPage } from "../common/page.js";
import { OwnBids } from "./standings.js";

/** Each running auction and each open sale needs a subscription, and a connection allows 256. */
const LOTS_MAX = 100;

const bids = new OwnBids(at("own-bids"), LOTS_MAX, showWhatThereIs);
const sales = new OwnSales(showWhatThereIs, (error) => say(at("problem"), "error", failureText(error)));

function showWhatThereIs() {
  show(at("singles-part"), bids.lots.size > 0);
  show(at("no-bids"), at("own-sales").ariaBusy === "false" && at("problem").hidden === true && at("main").querySelector("section:not([hidden])") === null);
}

async function read() {
  try {
    if (!(await isKnown())) {
      goToLogin();
      return;
    }
    say(at("problem"), "error", "");
    await Promise.all([bids.read(), sales.read()]);
  } catch (error) {
    say(at("problem"), "error", failureText(error));
  }
  at("own-sales").ariaBusy = "false";
  showWhatThereIs();
}

startPage();
offerArchived(() => sales.readArchived());
void read();
document.addEventListener("visibilitychange", () => document.hidden || void read());
