/** The sales that the visitor manages or sells in. Hosts create a new sale here. */
/** @import { OwnSales, SaleHead, SaleList } from "./calls.js" */
import { sellingAddress } from "./addresses.js";
import { t } from "./language.js";
import { ask, isHost, offerToManage, startOwnPage, withRole } from "./ownpage.js";
import { at, grid, show } from "./page.js";
import { askNewSale } from "./saleform.js";
import { lastEndText, SALE_STAGES } from "./salestages.js";
import { row } from "./standings.js";

/** @param {SaleHead} sale @param {number} count of the visitor's lots */
function saleRow(sale, count) {
  const detail = [t("{count} lots", { count }), lastEndText(sale)].filter(Boolean).join(" · ");
  return row(withRole(sellingAddress(sale.sale_id)), SALE_STAGES[sale.stage], sale.terms.title, detail);
}

/** @param {boolean} ended @returns {Promise<SaleList>} */
const askRun = (ended) => ask("/v1/saleroom/sales", { own: true, ended });

startOwnPage(async () => {
  /** @type {[SaleList, SaleList, OwnSales]} */
  const [coming, ended, own] = await Promise.all([askRun(false), askRun(true), grid.get("/v1/saleroom/all-mine")]);
  const run = [...coming.sales, ...ended.sales];
  const consigned = own.sales.filter(({ sale, selling }) => selling && !run.some(({ sale_id }) => sale_id === sale.sale_id));
  at("running-sales").replaceChildren(...run.map((sale) => saleRow(sale, sale.lots)));
  at("consigned-sales").replaceChildren(...consigned.map(({ sale, selling = 0 }) => saleRow(sale, selling)));
  show(at("running-part"), run.length > 0);
  show(at("consigned-part"), consigned.length > 0);
  show(at("no-selling"), run.length + consigned.length === 0);
  const { issuer, currency, bank } = run[0]?.terms ?? {};
  at("new-sale").addEventListener("click", () => askNewSale({ issuer, currency, bank }, (sale) => location.assign(withRole(sellingAddress(sale.sale_id)))));
  show(at("new-sale"), await isHost());
  await offerToManage();
});
