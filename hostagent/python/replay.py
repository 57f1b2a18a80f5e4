"""Answers a module's first HTTP requests with the responses that the agent has received, instead of sending them again.

The pipe carries frames. A line with a length above 0 precedes that many bytes.
The line "0" ends a connection, and "0 TEXT" ends it with an error.
"""

import http.client
import io
from typing import IO, Any


class Connection(io.RawIOBase):
    """Stands for a socket whose request was sent."""

    def __init__(self, pipe: 'IO[bytes]') -> None:
        self.pipe, self.left, self.ended, self.error = pipe, 0, False, ''

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if not self.left and not self.ended:
            length, _, error = self.pipe.readline().rstrip(b'\n').partition(b' ')
            self.left, self.error = int(length), error.decode()
            self.ended = not self.left
        if self.error:
            raise OSError(self.error)
        data = self.pipe.read(min(self.left, len(buffer)))
        self.left -= len(data)
        buffer[:len(data)] = data
        return len(data)

    def sendall(self, data: bytes) -> None:
        pass

    def makefile(self, mode: str) -> 'IO[bytes]':
        return io.BufferedReader(self)

    def close(self) -> None:
        """The response is read after its socket was closed."""


def replay(path: str, count: int) -> None:
    """Replaces the next count connections."""
    pipe = open(path, 'rb')  # noqa: SIM115  (it is read until the module ends)
    made: list[Connection] = []

    def patch(cls: Any) -> None:
        real = cls.connect

        def connect(self: Any) -> None:
            if len(made) == count:
                real(self)
                return
            if made:
                made[-1].readall()
            self.sock = Connection(pipe)
            made.append(self.sock)

        cls.connect = connect

    patch(http.client.HTTPConnection)
    if hasattr(http.client, 'HTTPSConnection'):
        patch(http.client.HTTPSConnection)
