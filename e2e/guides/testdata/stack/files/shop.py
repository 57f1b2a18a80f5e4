#!/usr/bin/python3
"""A web application that needs its database. It fails without workers, and crashes with too many."""
import http.server
import os
import threading

import psycopg2

with open('/etc/shop.conf') as conf:
    WORKERS = int(conf.read().split('=')[1])
served = 0


class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        global served
        if self.path == '/metrics':
            self.answer(200, f'shop_requests_total {served}\nshop_slow_requests_total 0\n')
        elif WORKERS == 0:
            self.answer(500, 'no workers\n')
        else:
            psycopg2.connect('').close()
            served += 1
            self.answer(200, f'workers = {WORKERS}\n')

    do_HEAD = do_GET

    def answer(self, status, text):
        self.send_response(status)
        self.send_header('Content-Type', 'text/plain; version=0.0.4')
        self.end_headers()
        if self.command == 'GET':
            self.wfile.write(text.encode())

    def log_message(self, *args):
        pass


if WORKERS > 100:
    threading.Timer(10, os.abort).start()
http.server.ThreadingHTTPServer(('127.0.0.1', 8000), Shop).serve_forever()
