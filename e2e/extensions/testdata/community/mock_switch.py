"""A switch with the command line of Cisco IOS, behind SSH."""
import socketserver
from collections.abc import Iterator

import paramiko

KEY = paramiko.ECDSAKey.generate()
VERSION = 'Cisco IOS Software, Mock, Version 15.6(3)M2, RELEASE\nsw uptime is 1 day\nSystem image file is "flash:mock"'


class Switch(socketserver.BaseRequestHandler, paramiko.ServerInterface):
    config = ['hostname sw']

    def check_auth_password(self, username: str, password: str) -> int:
        return paramiko.AUTH_SUCCESSFUL if (username, password) == ('admin', 'login-secret') else paramiko.AUTH_FAILED

    def check_channel_request(self, *args: object) -> int:
        return paramiko.OPEN_SUCCEEDED

    def check_channel_pty_request(self, *args: object) -> bool:
        return True

    check_channel_shell_request = check_channel_pty_request

    def handle(self) -> None:
        with paramiko.Transport(self.request) as transport:
            transport.add_server_key(KEY)
            transport.start_server(server=self)
            if channel := transport.accept(20):
                self.server.log('switch login')
                self.prompt = 'sw>'
                channel.sendall('\r\nsw>')
                for line in lines(channel):
                    echo = '' if self.prompt == 'Password: ' else line
                    text = self.answer(line)
                    channel.sendall(f'{echo}\n{text}\n{self.prompt}'.replace('\n', '\r\n'))
                self.server.log('switch logout')

    def answer(self, line: str) -> str:
        modes = {'enable': 'Password: ', 'disable': 'sw>', 'configure terminal': 'sw(config)#', 'end': 'sw#'}
        if self.prompt == 'Password: ':
            self.prompt = 'sw#' if line == 'enable-secret' else 'sw>'
        elif line in modes:
            self.prompt = modes[line]
        elif self.prompt == 'sw(config)#' and line:
            self.config.append(line)
            self.server.log('switch configured ' + line)
        elif line == 'show version':
            return VERSION
        elif line == 'show privilege':
            return 'Current privilege level is %d' % (15 if self.prompt == 'sw#' else 1)
        elif line.startswith('show running-config') and self.prompt == 'sw#':
            return '\n'.join(self.config)
        elif line and not line.startswith('terminal '):
            return "% Invalid input detected at '^' marker."
        return ''


def lines(channel: paramiko.Channel) -> Iterator[str]:
    rest = ''
    while data := channel.recv(4096):
        *whole, rest = (rest + data.decode()).split('\r')
        yield from (line.strip() for line in whole)
