"""A directory with the processes of one suite at one size, in which steps are run and measured."""

import http.client
import os
import re
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from http.cookies import SimpleCookie
from pathlib import Path

from bench.survey.steps import Step

TIMEOUT = int(os.environ.get("LIMIT", "120"))  # seconds for a step
SERVER = "127.0.0.1:8440"  # in the survey's own network namespace

CORE_COMMANDS = {
    "adhoc": "ansible",
    **{name: f"ansible-{name}" for name in ("playbook", "inventory", "vault", "config", "doc", "pull", "console", "galaxy")},
}


class StepError(Exception):
    """A step did not end as expected."""


@dataclass
class Cost:
    wall: float  # seconds
    cpu: float  # seconds
    memory: float  # MB at the peak


def core_has(step: Step) -> bool:
    return step.text.startswith("volant ") and step.text.split()[1] in CORE_COMMANDS


def cpu_time(pid: int) -> float:
    """Returns the CPU time of a process in seconds, which /proc only has in steps of 10 ms."""
    return time.clock_gettime((~pid << 3) | 2)


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    pause = 0.01
    while not condition():
        if time.monotonic() > deadline:
            raise StepError(f"waited {TIMEOUT} s for {what}")
        time.sleep(pause)
        pause = min(pause * 1.3, 0.5)


class Workspace:
    def __init__(self, top: Path, programs: Path, core: Path) -> None:
        self.top, self.core = top, core
        self.dir = top / "project"
        self.dir.mkdir(parents=True)
        (top / "home").mkdir()
        self.variables = {"top": str(top), "core": str(core), "server": f"http://{SERVER}"}
        self.env = {
            **os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(top / "home"), "VOLANT_STATE_DIR": str(top / "state"),
            "XDG_CACHE_HOME": str(top.parent / "cache"), "ANSIBLE_REMOTE_TMP": str(top / "remote"), "ANSIBLE_NOCOLOR": "1",
            "EDITOR": "true", "GIT_AUTHOR_NAME": "ana", "GIT_COMMITTER_NAME": "ana", "EMAIL": "ana@example.com",
        }
        self.started: list[subprocess.Popen[bytes]] = []
        self.server: int | None = None  # its process ID
        self.cookies = SimpleCookie()

    def write(self, name: str, text: str) -> None:
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def start(self, command: str, ready: str) -> tuple[int, str]:
        """Starts a program, and returns its process ID and its output once that matches ready."""
        log = self.top / f"{len(self.started)}.log"
        argv = shlex.split(self.expand(command))
        with log.open("w") as out:
            process = subprocess.Popen(argv, cwd=self.dir, env=self.env, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.started.append(process)
        wait_until(command, lambda: re.search(ready, log.read_text()) or process.poll() is not None)
        if process.poll() is not None:
            raise StepError(f"{command}: {log.read_text()[-500:]}")
        return process.pid, log.read_text()

    def processes(self) -> list[int]:
        """Returns the resident processes of the controller, such as the server and the pool."""
        marker = f"VOLANT_STATE_DIR={self.top}/state\0".encode()
        found = []
        for proc in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):  # it has ended
                is_host = (proc / "comm").read_text().startswith(("volant-lab", "volant-agent", "sshd"))
                if not is_host and marker in (proc / "environ").read_bytes():
                    found.append(int(proc.name))
        return found

    def resident_cpu(self) -> dict[int, float]:
        times = {}
        for pid in self.processes():
            with suppress(OSError):  # it has ended
                times[pid] = cpu_time(pid)
        return times

    def settle(self) -> None:
        """Waits until the server has done the work that follows a run, which is no case's cost."""
        def is_idle() -> bool:
            before = sum(self.resident_cpu().values())
            time.sleep(0.5)
            return sum(self.resident_cpu().values()) - before < 0.02

        wait_until("an idle server", is_idle)

    def close(self) -> None:
        for pid in self.processes():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        for process in self.started:
            process.kill()  # 2,000 simulated hosts take long to stop
            process.wait()
        if (self.top / "lab").exists():
            self.shell("volant-lab down --dir {top}/lab")

    def expand(self, text: str) -> str:
        return re.sub(r"\{(\w+)\}", lambda m: self.variables.get(m[1], m[0]), text)

    def shell(self, command: str, expected: int = 0) -> tuple[Cost, str]:
        """Runs a command. Its CPU time includes what the resident processes do meanwhile."""
        output, peak = self.top / "output.txt", self.top / "peak.txt"
        # A child of this process would report this process's memory as its own peak.
        argv = ["/usr/bin/time", "-qf", "%M", "-o", str(peak), "timeout", "-k", "5", str(TIMEOUT), "sh", "-c", self.expand(command)]
        before, started = self.resident_cpu(), time.monotonic()
        with output.open("w") as out:
            process = subprocess.Popen(argv, cwd=self.dir, env=self.env, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        _, status, usage = os.wait4(process.pid, 0)
        wall = time.monotonic() - started
        process.returncode = os.waitstatus_to_exitcode(status)
        resident = sum(cpu - before.get(pid, 0) for pid, cpu in self.resident_cpu().items())

        text = output.read_text(errors="replace")
        if process.returncode != expected:
            error = re.search(r"(?s)(fatal:|\[ERROR\]).{,400}", text)
            raise StepError(f"exit code {process.returncode}: {error[0] if error else text[-400:]}")
        return Cost(wall, usage.ru_utime + usage.ru_stime + resident, int(peak.read_text()) / 1024), text

    def request(self, text: str, expected: int | None = None) -> tuple[Cost, str]:
        """Sends METHOD PATH [BODY], and returns the server's cost and the location and the body."""
        assert self.server is not None
        method, path, body = [*self.expand(text).split(" ", 2), ""][:3]
        kind = "application/json" if path.startswith("/api/") else "application/x-www-form-urlencoded"
        cookies = "; ".join(f"{name}={cookie.value}" for name, cookie in self.cookies.items())
        Path(f"/proc/{self.server}/clear_refs").write_text("5")  # resets the peak
        connection = http.client.HTTPConnection(SERVER, timeout=TIMEOUT)
        before, started = cpu_time(self.server), time.monotonic()
        try:
            connection.request(method, path, body.encode(), {"Content-Type": kind, "Cookie": cookies})
            response = connection.getresponse()
            answer = response.read().decode(errors="replace")
        except OSError as error:
            raise StepError(str(error)) from error
        finally:
            connection.close()
        wall, cpu = time.monotonic() - started, cpu_time(self.server) - before
        peak = Path(f"/proc/{self.server}/status").read_text().partition("VmHWM:")[2].split()[0]

        for cookie in response.headers.get_all("Set-Cookie", []):
            self.cookies.load(cookie)
        location = response.getheader("Location", "")
        accepted_form = method == "POST" and response.status == http.HTTPStatus.SEE_OTHER and not location.startswith("/login?")
        succeeded = response.status < http.HTTPStatus.MULTIPLE_CHOICES or accepted_form
        if not (response.status == expected if expected else succeeded):
            message = re.sub(r"(?s)^.*<main|<[^>]*>|\s+", " ", answer)
            raise StepError(f"status {response.status}: {' '.join(message.split())[:400]}")
        return Cost(wall, cpu, int(peak) / 1024), f"{location}\n{answer}"

    def run(self, step: Step, with_core: bool = False) -> Cost:
        text = step.text
        if text.startswith("until "):
            _, path, pattern = text.split(" ", 2)
            wait_until(text, lambda: re.search(pattern, self.request(f"GET {path}")[1]))
            text = f"GET {path}"
        if with_core and core_has(step):
            _, command, *rest = text.split(" ", 2)
            text = " ".join([str(self.core / "bin" / CORE_COMMANDS[command]), *rest])

        is_request = step.is_request or step.text.startswith("until ")
        cost, output = self.request(text, step.expected) if is_request else self.shell(text, step.expected or 0)
        for name, pattern in step.keep.items():
            match = re.search(pattern, output)
            if not match:
                raise StepError(f"no match of {pattern} in {output[-400:]}")
            self.variables[name] = match[1]
        return cost
