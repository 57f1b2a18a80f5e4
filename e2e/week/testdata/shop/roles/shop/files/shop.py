#!/usr/bin/python3
"""Serves the configuration that it read at its start, and its error ratio."""

import os
import socket
import socketserver
from http.server import BaseHTTPRequestHandler
from pathlib import Path

CONFIG = Path("/etc/shop.conf").read_text()
METRICS = f"shop_error_ratio {int(CONFIG.startswith('workers=0 '))}\n"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write((METRICS if self.path == "/metrics" else CONFIG).encode())


socketserver.ThreadingTCPServer.allow_reuse_address = True
server = socketserver.ThreadingTCPServer(("", 8080), Handler)
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
server.serve_forever()
