"""Adds the extension module and the server to the wheel.

Both come from one build of the whole workspace. maturin would build the module's crate alone,
with other features, and so compile its dependencies a second time.
VICINAL_PROGRAM and VICINAL_MODULE name files that are built already.
"""

import json
import os
import platform
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

_WORKSPACE = Path(__file__).resolve().parents[2]


class NativeHook(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            raise RuntimeError("an editable install would lack the compiled module; leave out -e")
        program, module = os.environ.get("VICINAL_PROGRAM"), os.environ.get("VICINAL_MODULE")
        if not (program and module):
            built = _compile()
            program, module = (
                program or f"{built}/vicinal",
                module or f"{built}/libvicinal_python.so",
            )
        self._stage = tempfile.TemporaryDirectory()
        stage = self._stage.name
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


def _compile() -> str:
    """Builds the workspace, and returns the folder of the results."""
    try:
        _output("pkg-config", "--exists", "hwloc", "libudev")
        metadata = json.loads(_output("cargo", "metadata", "--no-deps", "--format-version=1"))
    except (OSError, subprocess.CalledProcessError) as error:
        raise RuntimeError(
            "building from source needs Rust (rustup), g++, make, pkg-config, libhwloc-dev and "
            "libudev-dev; install them, or install a built wheel"
        ) from error
    _output("cargo", "build", "--profile", "dist", "--workspace", "--locked")
    return f"{metadata['target_directory']}/dist"


def _output(*command: str) -> str:
    return subprocess.check_output(command, cwd=_WORKSPACE, text=True)
