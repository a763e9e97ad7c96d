"""Adds the extension module and the server to the wheel, or makes the portable wheel.

Both come from one build of the whole workspace. maturin would build the module's crate alone,
with other features, and so compile its dependencies a second time.
VICINAL_PROGRAM and VICINAL_MODULE name files that are built already.

The portable wheel is made with VICINAL_PORTABLE=1, and on every system but Linux. It gets a table of
the messages in proto/ instead.
"""

import importlib
import json
import os
import platform
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

_WORKSPACE = Path(__file__).resolve().parents[2]
_IS_PORTABLE = os.environ.get("VICINAL_PORTABLE") == "1" or platform.system() != "Linux"
# Arrays, the patterns of .gitignore, and front matter.
_NEEDS = ["numpy>=1.24", "pathspec>=0.12", "pyyaml>=6"]
# Authorities for Windows and macOS, HTTP/1.1, CommonMark, base64 by SIMD for vectors, the ids of chunks.
_PORTABLE_NEEDS = ["certifi", "h11>=0.16", "markdown-it-py>=3", "pybase64>=1.4", "xxhash>=3.2"]


class NeedsHook(MetadataHookInterface):
    """Declares the dependencies. An installer may ask for them without building the wheel."""

    def update(self, metadata: dict[str, Any]) -> None:
        metadata["dependencies"] = _NEEDS + (_PORTABLE_NEEDS if _IS_PORTABLE else [])


class WheelHook(BuildHookInterface[Any]):
    def dependencies(self) -> list[str]:
        return ["grpcio-tools>=1.60"] if _IS_PORTABLE else []

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            raise RuntimeError("an editable install would lack the built files; leave out -e")
        self._stage = tempfile.TemporaryDirectory()
        add = self._add_portable if _IS_PORTABLE else self._add_compiled
        add(self._stage.name, build_data)

    def _add_portable(self, stage: str, build_data: dict[str, Any]) -> None:
        version = self.metadata.version  # pyright: ignore[reportUnknownMemberType]
        files = {"version.txt": version, "api.json": json.dumps(_api(stage))}
        for name, text in files.items():
            Path(stage, name).write_text(text, "ascii")
            build_data["force_include"][str(Path(stage, name))] = f"vicinal/_portable/{name}"
        build_data["extra_metadata"][str(_WORKSPACE / "LICENSE")] = "licenses/LICENSE"

    def _add_compiled(self, stage: str, build_data: dict[str, Any]) -> None:
        program, module = os.environ.get("VICINAL_PROGRAM"), os.environ.get("VICINAL_MODULE")
        if not (program and module):
            built = _compile()
            program, module = (
                program or f"{built}/vicinal",
                module or f"{built}/libvicinal_python.so",
            )
        _output("strip", "--strip-unneeded", "-o", f"{stage}/module.so", module)
        glibc = _output("deploy/stage-program.sh", program, stage).strip().replace(".", "_")
        build_data["pure_python"] = False
        build_data["tag"] = f"cp311-abi3-manylinux_{glibc}_{platform.machine()}"
        build_data["force_include"][f"{stage}/module.so"] = "vicinal/_native.abi3.so"
        build_data["shared_scripts"][f"{stage}/bin/vicinal"] = "vicinal"
        build_data["shared_data"][f"{stage}/lib"] = "lib"
        build_data["extra_metadata"][f"{stage}/share/doc/vicinal"] = "licenses"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._stage.cleanup()


def _api(stage: str) -> dict[str, dict[str, Any]]:
    """Compiles proto/ into the table that `vicinal._portable.api` reads."""
    protos = [f"vicinal/v1/{it.name}" for it in _WORKSPACE.glob("proto/vicinal/v1/*.proto")]
    compiled = Path(stage, "descriptors")
    _output(sys.executable, "-m", "grpc_tools.protoc", "-Iproto", f"-o{compiled}", *sorted(protos))
    descriptors = importlib.import_module("google.protobuf.descriptor_pb2")
    api: dict[str, dict[str, Any]] = {"methods": {}, "messages": {}, "enums": {}}

    def add(scope: str, messages: Any, enums: Any) -> None:
        for enum in enums:
            api["enums"][f"{scope}.{enum.name}"] = [value.name for value in enum.value]
        for message in messages:
            name = f"{scope}.{message.name}"
            maps = [f"{name}.{it.name}" for it in message.nested_type if it.options.map_entry]
            fields = sorted(message.field, key=lambda field: field.number)
            api["messages"][name] = [_field(field, maps) for field in fields]
            add(name, message.nested_type, message.enum_type)

    for file in descriptors.FileDescriptorSet.FromString(compiled.read_bytes()).file:
        add(f".{file.package}", file.message_type, file.enum_type)
        for service in file.service:
            for it in service.method:
                method = [it.input_type, it.output_type, it.server_streaming]
                api["methods"][f"{service.name}/{it.name}"] = method
    return api


def _field(field: Any, maps: list[str]) -> list[object]:
    """The members of `vicinal._portable.api.Field`."""
    is_map = field.type_name in maps
    return [
        field.name,
        field.json_name,
        "map" if is_map else field.Type.Name(field.type).removeprefix("TYPE_").lower(),
        field.type_name,
        field.label == field.LABEL_REPEATED and not is_map,
        field.oneof_index if field.HasField("oneof_index") else None,
    ]


def _compile() -> str:
    """Builds the workspace, and returns the folder of the results."""
    try:
        _output("pkg-config", "--exists", "hwloc", "libudev")
        metadata = json.loads(_output("cargo", "metadata", "--no-deps", "--format-version=1"))
    except (OSError, subprocess.CalledProcessError) as error:
        raise RuntimeError(
            "building from source needs Rust (rustup), g++, make, pkg-config, libhwloc-dev and "
            "libudev-dev; install them, install a built wheel, or set VICINAL_PORTABLE=1 for the "
            "client alone"
        ) from error
    _output("cargo", "build", "--profile", "dist", "--workspace", "--locked")
    return f"{metadata['target_directory']}/dist"


def _output(*command: str) -> str:
    return subprocess.check_output(command, cwd=_WORKSPACE, text=True)
