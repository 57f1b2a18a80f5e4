"""Bounds the output that run_command collects, so that a command which never stops printing fails its module."""

import functools
import select
from typing import Any

LIMIT = 64 << 20  # of each stream, as proc.DefaultMaxOutput
CALLBACK_POSITION = 16  # of before_communicate_callback among the arguments of run_command
GATHER_FROM = 1 << 20
GATHER_MILLISECONDS = 10


class BoundedReader:
    """Reads a non-blocking stream of a process for run_command."""

    def __init__(self, module: Any, process: Any, stream: Any) -> None:
        self.module, self.process, self.stream = module, process, stream
        self.size = 0

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)

    def read(self, unused: int = -1) -> Any:
        """Returns more at once as the output grows, because run_command copies all of it for each piece."""
        first = self.read_piece()
        if not first or self.size < GATHER_FROM:
            return first
        pieces, enough = [first], 2 * self.size
        poll = select.poll()
        poll.register(self.stream, select.POLLIN)
        while pieces[-1] and self.size < enough and poll.poll(GATHER_MILLISECONDS):
            pieces.append(self.read_piece() or b'')
        return b''.join(pieces)

    def read_piece(self) -> Any:
        piece = self.stream.read(32768)
        self.size += len(piece or b'')
        if self.size > LIMIT:
            self.process.kill()
            self.process.wait()
            self.module.fail_json(msg=f'The output is larger than max_result allows. The limit is {LIMIT} bytes.')
        return piece


def bound(module_class: Any) -> None:
    """Patches the class AnsibleModule."""
    run_command = module_class.run_command

    @functools.wraps(run_command)
    def bounded(self: Any, *args: Any, **options: Any) -> Any:
        own = options.get('before_communicate_callback')

        def watch(process: Any) -> None:
            if own:
                own(process)
            process.stdout = BoundedReader(self, process, process.stdout)
            process.stderr = BoundedReader(self, process, process.stderr)

        if len(args) <= CALLBACK_POSITION:
            options['before_communicate_callback'] = watch
        return run_command(self, *args, **options)

    module_class.run_command = bounded
