/** URLs of the pages for sales, lots and invoices. */

/** @param {string} saleId */
export const catalogueAddress = (saleId) => `/catalogue/${saleId}`;
/** @param {string} saleId @param {number} lot */
export const lotAddress = (saleId, lot) => `${catalogueAddress(saleId)}?lot=${lot}`;
/** @param {string} saleId @param {number} number */
export const invoiceAddress = (saleId, number) => `/invoice/${saleId}?number=${number}`;
/** @param {string} saleId */
export const sellingAddress = (saleId) => `/selling/${saleId}`;
/** @param {"live" | "clerk" | "auctioneer" | "screen"} page @param {string} saleId @param {number} ring */
export const ringAddress = (page, saleId, ring) => `/${page}/${saleId}${ring === 1 ? "" : `?ring=${ring}`}`;
/** @param {string} saleId @param {number} lot */
export const clipAddress = (saleId, lot) => `/clip/${saleId}?lot=${lot}`;
