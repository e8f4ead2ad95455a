/** The auctioneer's screen: the price, the ask, the leader's channel and the reserve. */
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { startOwnPage } from "../../common/ownpage.js";
import { at } from "../../common/page.js";
import { Ring } from "./ring.js";
import { isOnlineLead, StaffBoard } from "./staffboard.js";

const ring = new Ring({ onChange: showRing, onStep: (step) => isOnlineLead(step) && board.alert() });
const board = new StaffBoard(ring);

function showRing() {
  board.show();
  const [next] = ring.queue.next;
  const about = next ? ring.about(next) : undefined;
  write(at("auctioneer-next"), about ? t("Next: lot {label}, {title}", { label: about.label, title: about.title }) : "");
}

document.body.classList.add("webcast-bare", "webcast-display");
startOwnPage(() => board.start());
