"""Checks the macOS archive and wheel of one architecture: check_macos.py DIR GOARCH AGENT..."""

import re
import struct
import sys
import tarfile
import zipfile
from pathlib import Path

MAGIC, EXECUTABLE, BUILD_VERSION, CODE_SIGNATURE, MACOS = 0xFEEDFACF, 2, 0x32, 0x1D, 1
CPUS = {"amd64": (0x01000007, "x86_64"), "arm64": (0x0100000C, "arm64")}


def expect(holds: object, what: str) -> None:
    if not holds:
        sys.exit(f"check_macos.py: expected {what}")


def platform_tag(program: bytes, goarch: str) -> str:
    """Returns the wheel tag that the Mach-O header calls for."""
    magic, cpu, _, kind, count = struct.unpack_from("<5I", program)
    expect((magic, cpu, kind) == (MAGIC, CPUS[goarch][0], EXECUTABLE), f"a Mach-O executable for {goarch}")
    commands, offset = {}, 32
    for _ in range(count):
        command, size = struct.unpack_from("<2I", program, offset)
        commands[command] = offset + 8
        offset += size
    expect(goarch != "arm64" or CODE_SIGNATURE in commands, "a code signature, which macOS requires on arm64")
    system, minimum = struct.unpack_from("<2I", program, commands[BUILD_VERSION])
    expect(system == MACOS, "a program for macOS")
    return f"macosx_{minimum >> 16}_{minimum >> 8 & 0xFF}_{CPUS[goarch][1]}"


def main(directory: str, goarch: str, *agents: str) -> None:
    (archive,) = Path(directory).glob(f"volant-*-darwin-{goarch}.tar.gz")
    with tarfile.open(archive) as tar:
        members = {m.name.partition("/")[2]: m for m in tar}
        for name in ("bin/volant", "share/man/man1/volant.1.gz", "share/zsh/site-functions/_volant", "share/doc/volant/copyright"):
            expect(name in members, f"{name} in {archive}")
        expect(not [n for n in members if re.match(r"lib|bin/volant-agent|share/man/man8", n)], f"no files for Linux in {archive}")
        expect(members["bin/volant"].mode == 0o755, "an executable bin/volant")
        file = tar.extractfile(members["bin/volant"])
        program = file.read() if file else b""
    for agent in agents:
        expect(f"agents/volant-agent-linux-{agent}.gz".encode() in program, f"the {agent} agent in the program")
    tag = platform_tag(program, goarch)
    wheels = list(Path(directory).glob(f"volant-*-py3-none-{tag}.whl"))
    expect(len(wheels) == 1, f"one wheel with the tag {tag}")
    with zipfile.ZipFile(wheels[0]) as wheel:
        files = {name.partition("/")[2]: wheel.read(name) for name in wheel.namelist()}
    expect(files["scripts/volant"] == program, "the same program in the wheel and the archive")
    expect(f"Tag: py3-none-{tag}\n".encode() in files["WHEEL"], f"the tag {tag} in WHEEL")


if __name__ == "__main__":
    main(*sys.argv[1:])
