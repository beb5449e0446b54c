"""Records the public Rust items of the checked-out release, as code that must keep compiling.

    python3 tests/released/record_api.py tests/released/COMMIT

paths.rs imports every path. shapes.rs builds each open struct, matches each open enum, and
implements each trait. The items come from rustdoc's JSON, whose format is that of the pinned toolchain.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]
# The crate that defines an item, and the item's path there.
Key = tuple[str, ...]

ROOT_CRATES = ["runner", "runner_plugin"]
LINE_WIDTH = 120
FOREIGN_PATHS = {
    "Value": "serde_json::Value",
    "Lease": "k8s_openapi::api::coordination::v1::Lease",
    "Map": "serde_json::Map",
    "CancellationToken": "tokio_util::sync::CancellationToken",
}
# Modules of the standard library that are private, or that `std` has under another name.
STD_MODULES = r"::(hash::\w+|btree::\w+|vec_deque|ip_addr|socket_addr|nonzero|ops::\w+|io::error|future::future)::"


def read_crates() -> dict[str, Json]:
    """Documents the workspace as JSON. Only rustdoc gets the unstable switch, so cargo builds nothing anew."""
    with tempfile.TemporaryDirectory() as folder:
        rustdoc = Path(folder, "rustdoc")
        rustdoc.write_text('#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Zunstable-options --output-format=json\n')
        rustdoc.chmod(0o755)
        subprocess.run(["cargo", "doc", "--workspace", "--no-deps"], env={**os.environ, "RUSTDOC": str(rustdoc)}, check=True)
    return {file.stem: json.loads(file.read_text()) for file in Path("target/doc").glob("runner*.json")}


class Api:
    """The items that can be reached from the root crates."""

    def __init__(self, crates: dict[str, Json]) -> None:
        self.definitions = {
            self.make_key(crate, item["id"]): (crate, item)
            for crate in crates.values()
            for item in crate["index"].values()
            if item["crate_id"] == 0 and str(item["id"]) in crate["paths"]
        }
        self.exports: dict[str, list[str]] = {}
        self.public: dict[Key, str] = {}
        for root in ROOT_CRATES:
            self.visit(root, crates[root], crates[root]["index"][str(crates[root]["root"])])

    @staticmethod
    def make_key(crate: Json, item_id: int) -> Key:
        summary = crate["paths"][str(item_id)]
        return (*summary["path"], summary["kind"])

    def resolve(self, crate: Json, item_id: int | None) -> tuple[Json, Json] | None:
        if str(item_id) in crate["index"] and crate["index"][str(item_id)]["crate_id"] == 0:
            return crate, crate["index"][str(item_id)]
        is_known = item_id is not None and str(item_id) in crate["paths"]
        return self.definitions.get(self.make_key(crate, item_id or 0)) if is_known else None

    def list_members(self, crate: Json, module: Json) -> Iterator[tuple[str, tuple[Json, Json] | None]]:
        """Yields what a module exports. Its own names come last, because they shadow those of a glob."""
        items = [crate["index"][str(item_id)] for item_id in module["inner"]["module"]["items"]]
        for item in sorted(items, key=lambda item: not item["inner"].get("use", {}).get("is_glob")):
            use = item["inner"].get("use")
            if not use:
                yield item["name"], (crate, item)
            elif not use["is_glob"]:
                yield use["name"], self.resolve(crate, use["id"])
            elif (target := self.resolve(crate, use["id"])) and "module" in target[1]["inner"]:
                yield from self.list_members(*target)

    def visit(self, path: str, crate: Json, module: Json) -> None:
        members = {name: target for name, target in self.list_members(crate, module) if name != "_"}
        self.exports[path] = sorted(members)
        for name, target in sorted(members.items()):
            if target and "module" in target[1]["inner"]:
                self.visit(f"{path}::{name}", *target)
            elif target and str(target[1]["id"]) in target[0]["paths"]:
                self.public.setdefault(self.make_key(target[0], target[1]["id"]), f"{path}::{name}")


class Writer:
    """Writes Rust for the items of one crate."""

    def __init__(self, api: Api, crate: Json) -> None:
        self.api = api
        self.crate = crate

    def get(self, item_id: int) -> Json:
        item: Json = self.crate["index"][str(item_id)]
        return item

    def write_path(self, path: Json) -> str:
        if str(path["id"]) not in self.crate["paths"]:
            # The type is hidden from the documentation, and so is not released.
            return "_"
        key = self.api.make_key(self.crate, path["id"])
        if key in self.api.public:
            name = self.api.public[key]
        elif key[0] in ("core", "alloc", "std"):
            parent = key[1] if re.search(STD_MODULES, "::".join(key)) else "::".join(key[1:-2])
            name = f"std::{parent}::{key[-2]}"
        elif key[0] in ("jiff", "serde_json", "tokio_util", "bytes") or key[-2] == "Lease":
            name = FOREIGN_PATHS.get(key[-2], f"{key[0]}::{key[-2]}")
        else:
            # A program cannot name this type either, but can pass its values on.
            return "_"
        name = re.sub(r"^std::(option|result|string|vec|boxed|marker|ops)::(?=Option|Result|String|Vec|Box|Send|Sync|Fn)", "", name)
        return name + self.write_arguments(path["args"])

    def write_arguments(self, arguments: Json | None) -> str:
        if not arguments:
            return ""
        if call := arguments.get("parenthesized"):
            return f"({', '.join(map(self.write_type, call['inputs']))}){self.write_output(call['output'])}"
        given = arguments["angle_bracketed"]
        words = [self.write_type(one["type"]) if "type" in one else write_lifetime(one["lifetime"]) for one in given["args"]]
        words += [f"{one['name']} = {self.write_type(one['binding']['equality']['type'])}" for one in given["constraints"]]
        return f"<{', '.join(words)}>" if words else ""

    def write_output(self, output: Json | None) -> str:
        return f" -> {self.write_type(output)}" if output and output != {"tuple": []} else ""

    def write_type(self, written: Json) -> str:
        ((kind, inner),) = written.items()
        match kind:
            case "primitive":
                return str(inner)
            case "generic":
                return "Self" if inner == "Self" else "()"
            case "resolved_path":
                return self.write_path(inner)
            case "tuple":
                return f"({', '.join(map(self.write_type, inner))})"
            case "slice":
                return f"[{self.write_type(inner)}]"
            case "array":
                return f"[{self.write_type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = "'static " if inner["lifetime"] == "'static" else ""
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.write_type(inner['type'])}"
            case "dyn_trait":
                bounds = " + ".join(self.write_path(bound["trait"]) for bound in inner["traits"])
                return f"(dyn {bounds})" if " + " in bounds else f"dyn {bounds}"
        return "_"

    def list_fields(self, shape: Json | str) -> list[tuple[str, str]] | None:
        """Returns the names and types of the fields, or None if one is private."""
        if isinstance(shape, str):
            return []
        ((kind, inner),) = shape.items()
        ids = inner if kind == "tuple" else inner["fields"] + [None] * inner["has_stripped_fields"]
        if None in ids:
            return None
        return [(field["name"], self.write_type(field["inner"]["struct_field"])) for field in map(self.get, ids)]

    def write_literal(self, path: str, item: Json, shape: Json | str) -> Iterator[str]:
        fields = self.list_fields(shape)
        if fields is not None and is_open(item):
            values = ", ".join(f"{name}: any::<{written}>()" for name, written in fields)
            yield f"const _: fn() = || drop({path} {{ {values} }});"

    def write_enum(self, path: str, item: Json) -> Iterator[str]:
        has_parameter = any("type" in one["kind"] for one in item["inner"]["enum"]["generics"]["params"])
        typed = f"{path}::<()>" if has_parameter else path
        variants = [self.get(variant) for variant in item["inner"]["enum"]["variants"]]
        for variant in variants:
            yield from self.write_literal(f"{typed}::{variant['name']}", variant, variant["inner"]["variant"]["kind"])
        if is_open(item) and not item["inner"]["enum"]["has_stripped_variants"]:
            patterns = " | ".join(f"E::{variant['name']} {{ .. }}" for variant in variants)
            yield f"const _: fn({typed}) = |value| {{ use {path} as E; match value {{ {patterns} => () }} }};"

    def write_member(self, member: Json) -> str:
        if constant := member["inner"].get("assoc_const"):
            return f"const {member['name']}: {self.write_type(constant['type'])} = any();"
        signature = member["inner"]["function"]["sig"]
        inputs = [
            self.write_type(written).replace("Self", "self") if name == "self" else f"_: {self.write_type(written)}"
            for name, written in signature["inputs"]
        ]
        output = self.write_output(signature["output"])
        # This is how async_trait writes an `async fn`.
        future = re.fullmatch(r" -> std::pin::Pin<Box<\(dyn std::future::Future<Output = (.*)> \+ Send\)>>", output)
        head = f"fn {member['name']}({', '.join(inputs)})"
        return f"async {head} -> {future[1]} {{ any() }}" if future else f"{head}{output} {{ any() }}"

    def write_trait(self, path: str, item: Json) -> Iterator[str]:
        """Implements the trait with its required members alone, and with all of them."""
        members = [self.get(member) for member in item["inner"]["trait"]["items"]]
        if not members:
            # Such a trait is a name for its bounds, and has one implementation for all types.
            return
        # No program can override a method with a type that it cannot name.
        members = [member for member in members if not re.search(r"(?<!')\b_\b(?!:)", self.write_member(member))]
        required = [member for member in members if not has_default(member)]
        for chosen in [required] if required == members else [required, members]:
            body = [self.write_member(member) for member in chosen]
            yield "const _: () = {"
            yield f"    implementer!({path.split('::')[0]}, {item['name']});"
            yield from ["    #[async_trait::async_trait]"] * any(line.startswith("async") for line in body)
            yield f"    impl {path} for Own {{"
            yield from (f"        {line}" for line in body)
            yield "    }"
            yield "};"

    def write_item(self, path: str, item: Json) -> Iterator[str]:
        if "struct" in item["inner"]:
            yield from self.write_literal(path, item, item["inner"]["struct"]["kind"])
        elif "enum" in item["inner"]:
            yield from self.write_enum(path, item)
        elif "trait" in item["inner"]:
            yield from self.write_trait(path, item)


def write_lifetime(name: str) -> str:
    return name if name == "'static" else "'_"


def is_open(item: Json) -> bool:
    return "non_exhaustive" not in item["attrs"]


def has_default(member: Json) -> bool:
    inner = member["inner"]
    return bool(inner["function"]["has_body"] if "function" in inner else inner["assoc_const"]["value"])


def write_file(file: Path, comment: str, lines: list[str]) -> None:
    def wrap(line: str) -> str:
        indent = " " * (len(line) - len(line.lstrip()) + 4)
        return textwrap.fill(line, LINE_WIDTH, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)

    file.write_text(f"// {comment} Written by record_api.py.\n\n" + "\n".join(map(wrap, lines)) + "\n")


def main() -> None:
    folder = Path(sys.argv[1])
    api = Api(read_crates())
    imports = [f"const _: () = {{ use {path}::{{{', '.join(names)}}}; }};" for path, names in api.exports.items() if names]
    write_file(folder / "paths.rs", "Every public path of this release.", imports)
    shapes: list[str] = []
    for key, path in api.public.items():
        crate, item = api.definitions[key]
        shapes.extend(Writer(api, crate).write_item(path, item))
    write_file(folder / "shapes.rs", "The open structs, the enums and the traits of this release.", shapes)


if __name__ == "__main__":
    main()
