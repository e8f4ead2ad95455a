/** The saleroom's big screen: the lot and its price, also in other currencies. */
/** @import { Money, Rates } from "../../../../client/npm/calls.js" */
import { refill } from "../../common/elements.js";
import { locale } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { estimateOf } from "../lots.js";
import { at, grid, make, show, startPage } from "../../common/page.js";
import { asked } from "../../common/paging.js";
import { Ring } from "./ring.js";
import { RingBoard, showPhoto } from "./ringboard.js";
import { startText } from "./ringwords.js";

const DEFAULT_CURRENCIES = "USD,EUR,GBP,CHF,JPY,HKD,CNY";
const CURRENCIES_MAX = 6;
const RATES_PERIOD_MS = 600_000;

const wanted = new Set((asked("currencies") || DEFAULT_CURRENCIES).toUpperCase().split(/[,\s]+/));
const whole = new Intl.NumberFormat(locale, { maximumFractionDigits: 0 });
/** The value of one unit of the base currency, by currency. @type {Map<string, number>} */
let worths = new Map();

const ring = new Ring({ onChange: showRing });
const board = new RingBoard(ring);

/** Floating point is enough, because the amounts are marked as approximate. @param {Money} price */
function conversions(price) {
  const own = worths.get(price.currency);
  const rows = [...wanted].flatMap((currency) => {
    const worth = worths.get(currency);
    if (!own || !worth || currency === price.currency) {
      return [];
    }
    return [make("li", {}, make("span", {}, currency), " ", make("strong", {}, `≈ ${whole.format((Number(price.amount) / own) * worth)}`))];
  });
  return rows.slice(0, CURRENCIES_MAX);
}

function showRing() {
  const about = board.show();
  board.showAsk();
  showPhoto(at("screen-photo"), about?.pictures?.[0], "large");
  write(at("ring-estimate"), about ? estimateOf(about) : startText(ring));
  const price = ring.isCalled || ring.shown?.state === "sold" ? (ring.shown?.price ?? ring.shown?.ask) : undefined;
  const rows = price ? conversions(price) : [];
  refill(at("screen-currencies"), rows);
  show(at("screen-rates"), rows.length > 0);
}

/** Without rates the screen shows only the sale's currency. */
async function readRates() {
  /** @type {Rates | null} */
  const table = await grid.call("rates", undefined).catch(() => null);
  if (table) {
    worths = new Map([[table.base, 1], ...Object.entries(table.rates).map(([code, worth]) => /** @type {const} */ ([code, Number(worth)]))]);
    showRing();
  }
}

document.body.classList.add("webcast-bare", "webcast-display");
grid.isUrgent = true;
startPage();
ring.start();
void readRates();
setInterval(readRates, RATES_PERIOD_MS);
