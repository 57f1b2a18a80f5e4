"""Runs the other files of this directory, which volant passes as texts, as a package."""

import sys
import types

PACKAGE = "volant_capture"


def run(sources: dict[str, str]) -> None:
    """Loads the modules in their order, and calls the last one with the address of the socket."""
    sys.modules[PACKAGE] = module = types.ModuleType(PACKAGE)
    for name, source in sources.items():
        sys.modules[f"{PACKAGE}.{name}"] = module = types.ModuleType(f"{PACKAGE}.{name}")
        module.__package__ = PACKAGE
        exec(compile(source, f"<{PACKAGE}/{name}.py>", "exec"), module.__dict__)
    module.capture(sys.argv[1])
