#!/usr/bin/python3
"""Prints docs/api.md. It reads the structs, their `fields()` and their comments from the source code."""
import pathlib
import re

REPO = pathlib.Path(__file__).resolve().parents[2]
SOURCES = """actors/api/*.h tools/cli/json_output.h tools/cli/doctor/* tools/daemon/dry_run.h actors/base/reason.h
    tools/cli/plan/answer.h tools/sim/plan/projection.h tools/sim/plan/remedies.h tools/daemon/energy_view.h
    actors/messages/change.h actors/messages/inhibitors.h actors/messages/re*_plan.h
    actors/migration/preflight.h actors/ports/*.h actors/host/*.h actors/vm/*.h actors/settings.h"""
CODE = "".join(path.read_text(encoding="utf-8") for pattern in SOURCES.split() for path in sorted(REPO.glob(pattern)))
PLAIN = {"string": "text", "HostId": "text", "BootId": "text", "VmId": "UUID", "bool": "boolean",
         "NumaNodes": "list of integer",
         "ReasonCode": "a code of [reasons.inc](../actors/base/reasons.inc)",
         **dict.fromkeys(["int64_t", "Duration", "Instant", "Kib", "Mcores"], "integer")}
INTRO = """# What do the sockets and `--json` give?

`tools/dev/api_reference.py` writes this page. It describes version {version} of the protocol.

Each request and each answer is one line of JSON. `nemuri.sock` in the state folder takes the queries.
`nemuri.sock.commands` also takes the commands.

    echo '{{"op":"explain","version":{version},"name":"web1"}}' | socat - UNIX:/var/lib/nemuri/nemuri.sock
    echo '{{"op":"tail","vm":"web1"}}' | socat -,ignoreeof UNIX:/var/lib/nemuri/nemuri.sock

Only `op` is required. The controller refuses an unknown key, and another `version`, with a [Refusal](#refusal).
A client must ignore keys that it does not know. The end of a key names its unit; `mcores` are thousandths of a core.
"""
used = []  # the structs that the page links to


def struct(name):
    """Returns its comment, its base and its body."""
    comment, base, body = re.search(rf"((?:^///.*\n)*)^struct {name}(?: : (?:api::)?(\w+))? {{\n((?s:.*?))^}};", CODE, re.M).groups()
    return " ".join(comment.replace("///", "").split()), base, body


def inherited(name, pattern):
    _, base, body = struct(name)
    found = re.search(pattern, body)
    return found[1] if found else base and inherited(base, pattern)


def type_text(cpp):
    cpp = re.sub(r"\w+::", "", cpp)
    for pattern, text in (("optional<(.*)>", "{}, optional"), ("vector<(.*)>", "list of {}"), ("map<.*?, (.*)>", "{} by name")):
        if inner := re.fullmatch(pattern, cpp):
            return text.format(type_text(inner[1]))
    if cpp in PLAIN:
        return PLAIN[cpp]
    if enum := re.search(rf"auto names\({cpp}\) {{(.*?)}}", CODE, re.S):
        return ", ".join(f"`{word}`" for word in re.findall(r'"(\w+)"sv', enum[1]))
    if cpp not in used:
        used.append(cpp)
    return f"[{cpp}](#{cpp.lower()})"


def rows(name):
    _, base, body = struct(name)
    out = rows(base) if base else []
    for key, member in re.findall(r'\("(\w+)",\s+self\.(\w+)\)', body):
        cpp, comment = re.search(rf"^  ([\w:]+(?:<.*>)?)\s+(?:[^;\n/]*, )?{member}\b[^;]*;(?: +///< (.*))?", body, re.M).groups()
        out.append(f"| `{key}` | {type_text(cpp)} | {comment or ''} |")
    return out


def section(title, name, more):
    table = ["| key | value | meaning |", "|---|---|---|", *rows(name), ""] if rows(name) else []
    return "\n".join([f"### {title}", f"{struct(name)[0]} {more}".strip(), "", *table]).replace("\n\n\n", "\n")


def kind(name):
    return inherited(name, r'kKind = "(\w+)"')


def request(name):
    answer = inherited(name, r"using Answer = (\w+)")
    answers = type_text(answer) if answer else ", ".join(map(type_text, ("TailLine", "LostLines", "TailEnd")))
    return section(f"op `{kind(name)}`", name, f"Answer: {answers}.")


def listed(alias):
    return re.findall(r"\w+", re.search(rf"using {alias} =\s+std::tuple<(.*?)>", CODE, re.S)[1])


def page():
    yield INTRO.format(version=re.search(r"kVersion = (\d+)", CODE)[1])
    yield "## Queries"
    yield from map(request, [*listed("Queries"), "Tail", "GetTailHistory"])
    yield "## Commands"
    yield from map(request, listed("Commands"))
    yield "## Answers and output"
    for name in ["Refusal", *re.findall(r"--json`.*\n(?:///.*\n)*struct (\w+)", CODE)]:
        type_text(name)
    for name in used:  # it grows meanwhile
        yield section(name, name, f"Its `type` is `{kind(name)}`." if kind(name) else "")


print("\n".join(page()), end="")
