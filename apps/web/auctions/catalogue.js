/** The page of a sale: its catalogue, or with `?lot=` one lot. Going between them keeps the subscription. */
import { ringAddress } from "./addresses.js";
import { saleFacts, saleStand } from "./cards.js";
import { refill } from "../common/elements.js";
import { isKnown } from "../accounts/identity.js";
import { t } from "../common/language.js";
import { LiveSale } from "./livesale.js";
import { LotList } from "./lotlist.js";
import { ringsOf } from "./lots.js";
import { LotView } from "./lotview.js";
import { PaddleCard } from "./paddle.js";
import { at, codeOf, failureText, idInAddress, make, onOld, say, sayForNow, setTitle, show, startPage, watchOwn } from "../common/page.js";
import { asked, followLinks } from "../common/paging.js";
import { showTerms } from "./saleterms.js";

/** Whether a read failed because the connection was lost, which the banner already reports. */
let isLacking = false;

/** @param {unknown} error */
function sayFailure(error) {
  if (at("main").classList.contains("old")) {
    isLacking = true;
    return;
  }
  const isAbsent = ["not_found", "bad_request"].includes(codeOf(error));
  // If the sale failed to load, the page has no other content, so the error stays visible.
  (sale.head ? sayForNow : say)(at("problem"), "error", isAbsent && !sale.head ? t("This auction was not found.") : failureText(error));
  at("main").ariaBusy = "false";
}

const sale = new LiveSale(idInAddress(), sayFailure);
const paddle = new PaddleCard(sale);
const list = new LotList(sale, () => paddle.register());
const lot = new LotView(sale, paddle);

const lotAsked = () => (/^[1-9]\d{0,5}$/.test(asked("lot")) ? Number(asked("lot")) : null);

function showRings() {
  const rings = sale.head?.stage === "open" ? ringsOf([...sale.nows.values()]) : [];
  const name = (/** @type {number} */ number) => [t("Join the live auction"), rings.length > 1 && t("Ring {number}", { number })].filter(Boolean).join(" · ");
  refill(at("sale-rings"), rings.map((ring) => make("a", { class: "button primary", href: ringAddress("live", sale.id, ring) }, name(ring))));
  show(at("sale-rings"), rings.length > 0);
}

function showSale() {
  const { head } = sale;
  if (!head) {
    return;
  }
  const isLot = lot.isOpen || lotAsked() !== null;
  show(at("sale-head"), !isLot);
  show(at("list-view"), !isLot);
  show(at("sale-rules"), !isLot || lot.isOpen);
  at("sale-stand").replaceChildren(...saleStand(head));
  at("sale-title").textContent = head.terms.title;
  at("sale-facts").textContent = `${head.terms.issuer.name} · ${saleFacts(head)}`;
  at("sale-description").textContent = head.terms.description ?? "";
  show(at("sale-description"), Boolean(head.terms.description));
  at("sale-office").href = `/selling/${sale.id}`;
  show(at("sale-office"), list.isStaff || Boolean(sale.own?.is_staff || sale.own?.selling));
  at("draft-office").href = `/selling/${sale.id}`;
  show(at("draft-note"), head.stage === "draft");
  isLot || setTitle(head.terms.title);
  showRings();
  showTerms(head, ringsOf([...sale.nows.values()]).length > 0);
  paddle.show();
  isLot ? lot.show() : list.show();
}

/** @param {HTMLAnchorElement | null} link that was followed */
async function followAddress(link) {
  const [number, wasLot, isPaging] = [lotAsked(), lot.isOpen, at("lots-pages").contains(link)];
  // When paging by keyboard, the focus stays on the link.
  const isLeafing = link === at("lot-next") || link === at("lot-previous");
  try {
    number === null || (await lot.open(number));
  } catch (error) {
    sayFailure(error);
    if (codeOf(error) === "not_found") {
      history.replaceState(null, "", location.pathname);
      await followAddress(link);
    }
    return;
  }
  if (number !== lotAsked()) {
    return;
  }
  const isThere = number !== null;
  if (!isThere) {
    lot.close();
    showSale();
    at("lot-back").href = location.pathname + location.search;
    await list.read();
  }
  showSale();
  at("main").ariaBusy = "false";
  if (link && (isThere || wasLot)) {
    scrollTo(0, 0);
    isLeafing || at(isThere ? "lot-title" : "sale-title").focus();
  } else if (isPaging) {
    at("lots-title").focus();
  }
}

startPage();
at("lot-back").href = location.pathname;
sale.hearers.add({
  onUnknown: () => void followAddress(null),
  onStep: (step, atMs) => (lot.isOpen ? lot.hear(step, atMs) : list.hear(step)),
  onChange: showSale,
});
// A draft has no topic to subscribe to, but its staff can still load it.
sale.watch(() => void sale.readHead().then(() => sale.head && followAddress(null)));
followLinks(followAddress);
onOld((isOld) => {
  showSale();
  if (!isOld && isLacking && sale.head) {
    isLacking = false;
    void Promise.all([followAddress(null), sale.readOwn()]);
  }
});
document.addEventListener("visibilitychange", () => document.hidden || !sale.head || void sale.readOwn());
isKnown().then((isSomebody) => {
  const readOwn = () => sale.head && void sale.readOwn();
  isSomebody && watchOwn({ onSnapshot: readOwn, onEvent: (type, data) => type === "own_sale_changed" && "sale_id" in data && data.sale_id === sale.id && readOwn() });
}, sayFailure);
