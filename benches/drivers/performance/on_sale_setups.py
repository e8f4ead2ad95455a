"""Describes a run from its stored settings, so that a shortened run cannot pass for a whole one."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from .overload import CORES, DEMAND
from .store import OURS


def seconds(duration: str) -> str:
    value = int(duration[:-2]) / 1000 if duration.endswith("ms") else int(duration[:-1])
    return f"{value:g} s"


def room_rate(per_minute: str) -> str:
    return "There is no waiting room." if per_minute == "0" else f"The room admits {int(per_minute):,} a minute."


def share_that(action: str) -> Callable[[str], str]:
    return lambda percent: f"Nobody {action}." if percent == "0" else f"One buyer in {100 / int(percent):g} {action}."


# The sentence for each option of `grid load crowd`.
CROWD_OPTIONS: dict[str, Callable[[str], str]] = {
    "script-guests": lambda count: f"A script arrives first, with {int(count):,} guests.",
    "one-address": lambda count: f"{int(count):,} of the buyers share one address.",
    "buying-time": lambda time: f"A purchase takes {seconds(time)} on average.",
    "room-rate": room_rate,
    "draw-after": lambda time: f"The draw is after {seconds(time)}.",
    "kill-busiest-after": lambda time: f"The busiest partition's leader is killed after {seconds(time)}.",
    "give-up-after": lambda time: f"Buyers stop waiting {seconds(time)} after the start.",
    "leave-within": lambda time: f"Buyers abandon payments only in the first {seconds(time)}.",
    "leave": share_that("abandons a payment"),
    "baskets": share_that("removes a seat"),
    "declines": share_that("has a card declined"),
    "guests-per-address": lambda count: f"An address may bring {count} guests.",
}


def crowd_setup(settings: Any) -> str:
    options = dict(word.removeprefix("--").split("=") for word in settings["arguments"].split())
    buyers, within = int(options.pop("buyers")), seconds(options.pop("connect-within"))
    sentences = [f"{buyers:,} simulated buyers arrive within {within}."]
    sentences += [CROWD_OPTIONS[name](value) for name, value in options.items()]
    if outage_s := settings.get("outage_s"):
        sentences += [f"The provider is down from {2 * outage_s} s to {3 * outage_s} s."]
    return " ".join(sentences)


def setup_text(name: str, settings: Any) -> str:
    if name == "overload":
        load = f"{settings['clients']:,} HTTP clients want {DEMAND} times the capacity for {settings['seconds']} s."
        return f"{load} All nodes together get {CORES} cores."
    if name == "seat-maps":
        sale = settings[OURS]
        return f"{sale['watchers']:,} watchers follow a sale of {sale['rate']:,} requests/s for {sale['seconds']} s."
    return crowd_setup(settings)
