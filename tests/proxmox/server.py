"""Serves fakepve on loopback for tests/fakepve.rs: server.py FOLDER REPORT [SCHEMA…]

The first line of the output is the port. Each line of the input is a command of `Faults`, and is answered with one line.
FOLDER gets the certificate, and a transcript with each request and its answer. REPORT gets one line for each request: the
call, the status, what answered it, and its differences from Proxmox's schemas. fakepve brings the newest schema; each
SCHEMA is a further file `api-viewer/apidata.js` from Proxmox's repository pve-docs.
"""

import asyncio
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

from aiohttp import web
from aiohttp.typedefs import Handler
from fakepve import FakePve, schema
from fakepve.certs import make_cert

API = "/api2/json"
USER = "fmp@pve"
MANUAL = Path(__file__).parents[2] / "docs" / "PROXMOX.md"


def read_schema(path: Path) -> Any:
    """Reads the tree that the script of Proxmox's API viewer assigns to a variable."""

    def flatten(entries: list[Any]) -> Iterator[tuple[str, Any]]:
        for entry in entries:
            yield entry["path"], entry.get("info", {})
            yield from flatten(entry.get("children", []))

    text = path.read_text()
    tree, _ = json.JSONDecoder().raw_decode(text, text.index("["))
    return schema.Schema(dict(flatten(tree)))


def differences(published: Any, method: str, path: str, values: dict[str, str]) -> dict[str, str]:
    # The last segment of a volume's path may contain a slash.
    match = published.match(re.sub(r"(/content/[^/]+)/", r"\1-", path))
    if match is None or method not in match.methods:
        return {path: "no such call"}
    if not match.methods[method].get("allowtoken"):
        return {path: "not allowed for tokens"}
    return dict(schema.validate(match.methods[method]["parameters"], values | match.params)[1])


def parameters(request: web.Request, body: bytes) -> dict[str, str]:
    if request.content_type != "multipart/form-data":
        return dict(request.query) | dict(parse_qsl(body.decode()))
    fields = re.findall(r'; name="([^"]+)"(?:; filename="([^"]+)"|\r\n\r\n(.*?)\r\n)', body.decode("latin-1"))
    return {name: file_name or text for name, file_name, text in fields}


class Server(FakePve):  # type: ignore[misc]
    """A cluster of two nodes, prepared as the manual says, which reports every request."""

    def __init__(self, transcript: Path, report: Path, schemas: dict[str, Any]) -> None:
        super().__init__(host="127.0.0.1", port=0)
        self.transcript, self.report, self.schemas = transcript, report, schemas
        self.time_scale = 0.01
        self.add_node("pve2")
        self.pools["fmp"] = set()
        self.storages["fmp-files"] = {
            "type": "dir",
            "path": "/files",
            "content": "iso,import",
            "active": 1,
            "files": set(),
        }
        self.apitokens |= {f"{USER}!fmp": "canary-of-the-token", "blind@pve!fmp": "canary-of-the-token"}
        self.grant("blind@pve", "/", "Sys.Audit")
        manual = MANUAL.read_text()
        roles = dict(re.findall(r"pveum role add (\w+) --privs (\S+)", manual))
        for path, role in re.findall(rf"pveum acl modify (\S+) --users {USER} --roles (\w+)", manual):
            self.grant(USER, path, *roles[role].split(","))

    def _build_app(self) -> web.Application:
        app: web.Application = super()._build_app()
        app.middlewares.insert(0, self.observe)
        return app

    @web.middleware
    async def observe(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        values = parameters(request, await request.read())
        answer = await handler(request)
        assert isinstance(answer, web.Response)
        with self.transcript.open("a") as file:
            print(
                f"{request.method} {request.raw_path}",
                f"{answer.status} {answer.reason}",
                answer.text,
                sep="\t",
                file=file,
            )
        path = request.path.removeprefix(API)
        wrong = {
            name: found
            for name, one in self.schemas.items()
            if (found := differences(one, request.method, path, values))
        }
        match = schema.load().match(re.sub(r"(/content/[^/]+)/", r"\1-", path))
        call = f"{request.method} {match.template if match else path} {values.get('content', '')}".strip()
        source = "schema" if "tail" in request.match_info else "state"
        with self.report.open("a") as file:
            print(call, answer.status, source, wrong or "conforms", sep="\t", file=file)
        return answer


class Faults:
    """What an administrator or a failure does to the cluster."""

    def __init__(self, pve: Server) -> None:
        self.pve = pve

    def machine(self, vmid: str, name: str, node: str, description: str) -> None:
        config = {
            "description": description + "\n",
            "smbios1": f"uuid=00000000-0000-4000-8000-{vmid:0>12}",
            "onboot": 1,
        }
        config["virtio0"] = f"local-lvm:vm-{vmid}-disk-0,serial=fmp-system,size=3G"
        self.pve.add_vm(int(vmid), name, node=node, status="running", pool="fmp", config=config)

    def container(self, vmid: str) -> None:
        self.pve.add_ct(int(vmid), pool="fmp")

    def remove(self, vmid: str) -> None:
        self.pve.vms.remove(self.pve.vm(int(vmid)))

    def config(self, vmid: str, key: str, value: str) -> None:
        self.pve.vm(int(vmid)).config[key] = value

    def attribute(self, vmid: str, name: str, *words: str) -> None:
        setattr(self.pve.vm(int(vmid)), name, " ".join(words) or None)

    def fail_starts(self) -> None:
        self.pve.fail("POST", "/status/start", error="start_failed")

    def offline(self, node: str) -> None:
        self.pve.set_node_offline(node)

    def lose_quorum(self) -> None:
        self.pve.lose_quorum()

    def space(self, storage: str, free_bytes: str) -> None:
        self.pve.storages[storage]["avail"] = int(free_bytes)

    def image(self, name: str, size: str) -> None:
        self.pve.store_file("fmp-files", name, int(size), "import")

    def inventory(self) -> list[str]:
        stored = [volume for storage in self.pve.storages.values() for volume in storage.get("volumes", {})]
        return sorted(
            [f"{vm.vmid} {vm.status}" for vm in self.pve.vms] + [name for name in stored if "import/" not in name]
        )


async def main(folder: Path, report: Path, *files: Path) -> None:
    schemas = {"newest": schema.load()} | {file.stem: read_schema(file) for file in files}
    for name, one in schemas.items():
        assert differences(one, "POST", "/nodes/pve1/qemu", {"vmid": "100", "corse": "2"}), (
            f"{name} accepts a misspelling"
        )
    pve = Server(folder / "transcript", report, schemas)
    certificate, key, _ = make_cert(str(folder))
    await pve.start(certificate, key)
    print(pve.port, flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, *words = line.split()
        print(json.dumps(getattr(Faults(pve), command)(*words)), flush=True)


asyncio.run(main(*map(Path, sys.argv[1:])))
