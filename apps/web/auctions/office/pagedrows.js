/** A copy of a list that the gateway returns in pages. A refresh reads only the pages that have stale rows. */

/** @template Row */
export class PagedRows {
  /** @param {(skip: number) => Promise<{rows: Row[], total: number}>} readPage */
  constructor(readPage) {
    this.readPage = readPage;
    /** @type {Row[]} */
    this.rows = [];
    /** The positions to read again. @type {Set<number>} */
    this.stale = new Set([0]);
    /** The position of the page that `expireNextPage` marks next. */
    this.cursor = 0;
    this.pageRows = 1;
  }

  /** @param {(row: Row) => boolean} isStale */
  expire(isStale) {
    this.rows.forEach((row, position) => isStale(row) && this.stale.add(position));
    this.rows.length === 0 && this.stale.add(0);
  }

  /** Repeated calls go through the whole list. Every page also brings the total, and with that any new rows. */
  expireNextPage() {
    this.cursor = this.cursor < this.rows.length ? this.cursor : 0;
    this.stale.add(this.cursor);
    this.cursor += this.pageRows;
  }

  /** @param {() => void} [onPage] */
  async refresh(onPage) {
    // Rows that expire during this refresh wait for the next one, so that it ends.
    let wanted = [...this.stale].sort((a, b) => a - b);
    this.stale.clear();
    try {
      while (wanted.length > 0) {
        const skip = Math.min(wanted[0], this.rows.length);
        const { rows, total } = await this.readPage(skip);
        this.rows.splice(skip, rows.length, ...rows);
        this.rows.length = Math.min(this.rows.length, total);
        this.pageRows = Math.max(this.pageRows, rows.length);
        wanted = rows.length === 0 ? [] : wanted.filter((position) => position >= skip + rows.length && position < total);
        wanted.length === 0 && rows.length > 0 && this.rows.length < total && wanted.push(this.rows.length);
        onPage?.();
      }
    } finally {
      wanted.forEach((position) => this.stale.add(position));
    }
  }
}
