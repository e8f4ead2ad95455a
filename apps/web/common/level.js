/** Whether the grid knows a feature yet. An upgrade adds features only when it is finished. */
import { description } from "../accounts/identity.js";

/** Registration in one form, deleting events, the time to pay, and reversals that name their booking. */
export const LEVEL_PERSONS = 37;

/** @param {number} level */
export const hasLevel = (level) => description().then((login) => (login.feature_level ?? 0) >= level, () => false);
