"""The calls of a build, from its OpenAPI document."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from urllib.request import Request

import fastjsonschema
from performance.deployment import fetch

JSON_TYPES = ("application/json", "application/problem+json")


@dataclass
class Call:
    name: str
    method: str
    # The route, and those of its aliases.
    paths: list[str]
    parameters: list[Any]
    # The schema of a JSON body.
    body: Any
    responses: Any
    # Whether it is in the call table, and not only a route.
    is_declared: bool

    @property
    def is_command(self) -> bool:
        return self.is_declared and self.method != "GET"


def snake_case(name: str) -> str:
    return re.sub("[A-Z]", lambda letter: f"_{letter[0].lower()}", name)


def without_formats(schema: Any) -> Any:
    """Formats such as `uint32` only annotate."""
    if isinstance(schema, dict):
        kept = ((name, value) for name, value in schema.items() if name != "format" or not isinstance(value, str))
        return {name: without_formats(value) for name, value in kept}
    return [without_formats(item) for item in schema] if isinstance(schema, list) else schema


class Table:
    def __init__(self, document: Any) -> None:
        self._document = document
        self._components = {"schemas": without_formats(document["components"]["schemas"])}
        self._compiled: dict[str, Callable[[Any], Any]] = {}
        routes = [(path, *pair) for path, methods in document["paths"].items() for pair in methods.items()]
        by_id = {one["operationId"]: self._call(path, method, one) for path, method, one in routes}
        for path, _, operation in routes:
            if original := operation.get("x-alias-of"):
                # An alias has the name that the manual uses.
                by_id[original].name = by_id.pop(operation["operationId"]).name.removesuffix("_alias")
                by_id[original].paths.append(path)
        self.calls = {call.name: call for call in by_id.values()}

    @classmethod
    def of(cls, port: int) -> Table:
        return cls(json.loads(fetch(Request(f"http://127.0.0.1:{port}/openapi.json"))))

    def _call(self, path: str, method: str, operation: Any) -> Call:
        parameters = [self.resolve(one) for one in operation.get("parameters", [])]
        body = operation.get("requestBody", {}).get("content", {}).get("application/json")
        return Call(
            snake_case(operation["operationId"]),
            method.upper(),
            [path],
            [one for one in parameters if one["in"] != "header"],
            body and self.resolve(body.get("schema", {})),
            operation["responses"],
            bool(operation.get("x-declared")),
        )

    def resolve(self, node: Any) -> Any:
        if not isinstance(node, dict) or "$ref" not in node:
            return node
        target = self._document
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        return self.resolve(target)

    def mismatch(self, call: Call, status: int, body: Any) -> str | None:
        """How a JSON reply differs from its schema."""
        response = call.responses.get(str(status)) if status < 400 else {"$ref": "#/components/responses/Problem"}
        content = self.resolve(response or {}).get("content", {})
        schema = next((content[name].get("schema") for name in JSON_TYPES if name in content), None)
        if not schema:
            return None
        if (key := str(schema)) not in self._compiled:
            root = {"allOf": [without_formats(schema)], "components": self._components}
            self._compiled[key] = fastjsonschema.compile(root, use_default=False)
        try:
            self._compiled[key](body)
        except fastjsonschema.JsonSchemaValueException as error:
            return str(error.message)
        return None
