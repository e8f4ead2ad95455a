/** The 404 page. */
import { startPage } from "./page.js";

startPage();
