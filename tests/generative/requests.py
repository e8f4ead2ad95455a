"""Makes a request from a call's schema and its recipe, and sometimes slips as users and their programs do."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .state import Exchange, Fields, Login, NotReady
from .step import Recipe, Step, euros
from .table import Call

OPTIONAL_CHANCE = 0.12
WRONG_CALLER_CHANCE = 0.04
SLIP_CHANCE = 0.04
LONG_TEXT_LENGTH = 10_000
TEXTS = {"condition", "description", "door", "label", "name", "note", "payment_reference", "place", "reason", "text"}
TEXTS |= {"artist", "biography", "category", "genre", "reference", "subject", "tax_note", "title", "tracking", "venue"}
# Only recipes set these. They change what a call means, or would end most of a run's business.
NEVER = {"dedicated", "is_reversal", "provider", "best_available", "stale"}
NEVER |= {"draft", "opens_by_hand", "confirmed_buyers", "sale"}
VALUES: dict[str, Callable[[Step], Any]] = {
    "currency": lambda _: "EUR",
    "language": lambda step: step.one_of("en", "de", "ru"),
    "time_zone": lambda step: step.one_of("Europe/Berlin", "America/New_York"),
    "tax": lambda step: step.one_of("7", "19"),
    "commission": lambda step: step.one_of("10", "12.5"),
    "hold_seconds": lambda step: step.one_of(60, 300, 900),
    "guests_per_address": lambda step: step.one_of(1, 4),
    "max_seats_per_buyer": lambda step: step.one_of(6, 10),
    "pay_minutes": lambda step: step.one_of(0, 5, 5, 20),
    "pass_seconds": lambda step: step.one_of(60, 600),
    "rate_per_minute": lambda step: step.one_of(30, 6000, 6000),
    "bank_days": lambda step: step.one_of(0, 1),
    "partition": lambda step: step.one_of(0, 1, 2, 3),
    "pay_s": lambda step: step.one_of(3600, 86_400),
    "extension_s": lambda step: step.one_of(30, 120),
    "q": lambda step: step.one_of("q", "gala"),
    "today": lambda step: step.time(-3600),
}
TYPES: dict[str, Callable[[Step], Any]] = {
    "Money": lambda step: euros(step.one_of(1, 5, 10, 20, 50)),
    "Amount": lambda step: step.one_of("10.00", "20.00", "35.50"),
    "Party": Step.party,
}


def type_name(schema: Any) -> str:
    return str(schema.get("$ref", "")).rpartition("/")[2]


def without_null(schema: Any) -> Any:
    return next((one for one in schema.get("anyOf", schema.get("allOf", [])) if one.get("type") != "null"), schema)


def invent(step: Step, name: str, schema: Any, is_required: bool) -> Any:
    """`None` if there is no sensible value. An optional amount has none, because it depends on other fields."""
    schema = without_null(schema) if isinstance(schema, dict) else {}
    resolved = step.run.table.resolve(schema)
    choices = resolved.get("enum") or [one["const"] for one in resolved.get("oneOf", []) if "const" in one]
    types = resolved.get("type", [])
    if choices:
        return step.choose(choices)
    if name in VALUES:
        return VALUES[name](step)
    if name in TEXTS and "string" in types:
        return step.text()
    if "boolean" in types:
        return step.chance(0.7)
    if is_required and type_name(schema) in TYPES:
        return TYPES[type_name(schema)](step)
    return fill(step, resolved, {}) if is_required and "properties" in resolved else None


def fill(step: Step, schema: Any, known: Fields) -> Fields:
    """All required fields of an object, and some optional ones."""
    fields = {}
    for name, own in schema.get("properties", {}).items():
        is_required = name in schema.get("required", [])
        if is_required and name in known:
            fields[name] = known[name]
        elif is_required or (name not in NEVER and step.chance(OPTIONAL_CHANCE)):
            fields[name] = invent(step, name, own, is_required)
    return {name: value for name, value in fields.items() if value is not None}


def filled(step: Step, type_: str, **known: Any) -> Fields:
    """An object of a named schema, for a recipe."""
    return fill(step, step.run.table.resolve({"$ref": f"#/components/schemas/{type_}"}), known) | known


def caller(step: Step, by: str, scene: Fields) -> Login | None:
    if by in scene:
        return scene[by] if isinstance(scene[by], Login) else None
    if by in ("nobody", "admin"):
        return step.run.admin if by == "admin" else None
    return step.buyer() if by == "buyer" else step.login(by)


def make_request(step: Step, call: Call, recipe: Recipe) -> Exchange:
    scene = recipe.subject(step)
    scene["caller"] = caller(step, recipe.by, scene)
    arguments = recipe.arguments(step, scene)
    parameters = {
        "properties": {one["name"]: one.get("schema", {}) for one in call.parameters},
        "required": [one["name"] for one in call.parameters if one.get("required")],
    }
    body = call.body if isinstance(call.body, dict) else {}
    fields = fill(step, parameters, scene | arguments) | fill(step, body, scene | arguments) | arguments
    # A recipe removes a field with `None`.
    fields = {name: value for name, value in fields.items() if value is not None}
    exchange = Exchange(call, scene["caller"], fields, fields.pop("body", None), scene, step.seed)
    if step.chance(WRONG_CALLER_CHANCE):
        exchange.by = step.login()
    elif step.chance(SLIP_CHANCE):
        with suppress(NotReady):
            slip(step, exchange, list(body.get("properties", {})))
    return exchange


def slip(step: Step, exchange: Exchange, body_names: list[str]) -> None:
    fields, kind = exchange.fields, step.one_of("long text", "list", "wrong type", "other ID")
    if kind == "list" and 0 < len(body_names) <= 2:
        exchange.body = [fields.get(name) for name in body_names]
        return
    name = step.choose(name for name in fields if name in body_names)
    if kind == "other ID" and name.endswith("_id"):
        fields[name] = step.thing(step.choose(sorted(step.memory.things))).id
    elif kind == "wrong type":
        fields[name] = [[{"": -1}]]
    elif isinstance(fields[name], str):
        fields[name] = "x" * LONG_TEXT_LENGTH
