"""Adds the compiled program to the wheel. `cargo xtask package` sets both variables."""

import os
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class AddProgram(BuildHookInterface):
    def initialize(self, version, build_data):
        program = Path(os.environ["PROGRAM"])
        build_data["force_include"][str(program)] = f"kafka_playground/{program.name}"
        build_data.update(pure_python=False, tag=f"py3-none-{os.environ['WHEEL_PLATFORM']}")
