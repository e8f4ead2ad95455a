/** The sales that the visitor manages or sells in. Hosts create a new sale here. */
/** @import { OwnSale, OwnSales, SaleHead, SaleList } from "../../../../client/npm/calls.js" */
/** @import { Page } from "../../../../client/npm/spacegrid.js" */
import { sellingAddress } from "../addresses.js";
import { offerArchived } from "../../common/archived.js";
import { t } from "../../common/language.js";
import { ask, isHost, offerToManage, startOwnPage, withRole } from "../../common/ownpage.js";
import { at, grid, show } from "../../common/page.js";
import { askNewSale } from "./saleform.js";
import { lastEndText, SALE_STAGES } from "./salestages.js";
import { row } from "../standings.js";

/** @param {SaleHead} sale @param {number} count of the visitor's lots */
function saleRow(sale, count) {
  const detail = [t("{count} lots", { count }), lastEndText(sale)].filter(Boolean).join(" · ");
  return row(withRole(sellingAddress(sale.sale_id)), SALE_STAGES[sale.stage], sale.terms.title, detail);
}

/** @param {boolean} ended @returns {Promise<SaleList>} */
const askRun = (ended) => ask("/v1/saleroom/sales", { own: true, ended });

/** @param {SaleHead[]} run @param {OwnSale[]} own @returns {number} the number of rows */
function showSales(run, own) {
  const consigned = own.filter(({ sale, selling }) => selling && !run.some(({ sale_id }) => sale_id === sale.sale_id));
  at("running-sales").replaceChildren(...run.map((sale) => saleRow(sale, sale.lots)));
  at("consigned-sales").replaceChildren(...consigned.map(({ sale, selling = 0 }) => saleRow(sale, selling)));
  show(at("running-part"), run.length > 0);
  show(at("consigned-part"), consigned.length > 0);
  show(at("no-selling"), run.length + consigned.length === 0);
  return run.length + consigned.length;
}

/** Each click adds a page of archived sales to the two lists. @param {SaleHead[]} run @param {OwnSale[]} own */
function offerArchivedSales(run, own) {
  /** @type {{own: boolean, after?: string}} */
  const query = { own: true };
  offerArchived(async () => {
    /** @type {[Page<SaleHead>, OwnSales]} */
    const [page, consigned] = await Promise.all([ask("/v1/archive/sales", query), query.after ? { sales: [] } : grid.get("/v1/me/archive/sales")]);
    const before = showSales(run, own);
    // A sale may have been archived since the page was loaded.
    run.push(...page.items.filter((sale) => !run.some(({ sale_id }) => sale_id === sale.sale_id)));
    own.push(...consigned.sales.filter((one) => !own.some(({ sale }) => sale.sale_id === one.sale.sale_id)));
    Object.assign(query, { after: page.next });
    return { count: showSales(run, own) - before, hasMore: Boolean(page.next) };
  });
}

startOwnPage(async () => {
  /** @type {[SaleList, SaleList, OwnSales]} */
  const [coming, ended, own] = await Promise.all([askRun(false), askRun(true), grid.get("/v1/saleroom/all-mine")]);
  const run = [...coming.sales, ...ended.sales];
  showSales(run, own.sales);
  offerArchivedSales(run, own.sales);
  const { issuer, currency, bank } = run[0]?.terms ?? {};
  at("new-sale").addEventListener("click", () => askNewSale({ issuer, currency, bank }, (sale) => location.assign(withRole(sellingAddress(sale.sale_id)))));
  show(at("new-sale"), await isHost());
  await offerToManage();
});
